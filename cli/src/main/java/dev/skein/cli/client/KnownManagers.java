package dev.skein.cli.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// What a context has learned about its cluster.
///
/// @param host the context's host at that time; an older client changes the host without this
/// @param cluster the cluster's id
/// @param logins how the user has reached nodes, by their ids
/// @param others the managers beside the context's host
record KnownManagers(
    String host,
    String cluster,
    Map<String, DaemonAddress.Ssh> logins,
    List<DaemonAddress.Ssh> others) {

  /// Reads [#text], and skips the lines that it does not understand.
  static KnownManagers parse(String text) {
    String host = "";
    String cluster = "";
    Map<String, DaemonAddress.Ssh> logins = new TreeMap<>();
    List<DaemonAddress.Ssh> others = new ArrayList<>();
    for (String line : text.split("\n", -1)) {
      String[] words = line.split(" ", -1);
      switch (words[0] + words.length) {
        case "host2" -> host = words[1];
        case "cluster2" -> cluster = words[1];
        case "login3" -> machine(words[2]).forEach(each -> logins.put(words[1], each));
        case "manager2" -> others.addAll(machine(words[1]));
        default -> {}
      }
    }
    return new KnownManagers(host, cluster, logins, others);
  }

  private static List<DaemonAddress.Ssh> machine(String text) {
    try {
      return DaemonAddress.parse(text) instanceof DaemonAddress.Ssh ssh ? List.of(ssh) : List.of();
    } catch (IllegalArgumentException damaged) {
      return List.of();
    }
  }

  String text() {
    StringBuilder text = new StringBuilder("host " + host + "\ncluster " + cluster);
    logins.forEach((id, each) -> text.append("\nlogin ").append(id).append(' ').append(each));
    others.forEach(each -> text.append("\nmanager ").append(each));
    return text.toString();
  }
}
