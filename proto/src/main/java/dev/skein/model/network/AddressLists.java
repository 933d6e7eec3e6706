package dev.skein.model.network;

import dev.skein.common.net.Cidr;
import java.util.List;

/// Compares the valid lists of `allow`. An empty list admits everybody. Pure.
public final class AddressLists {
  private static final List<String> EVERYBODY = List.of("0.0.0.0/0", "::/0");

  private AddressLists() {}

  /// Whether the list keeps strangers of both address families out.
  public static boolean limits(List<String> list) {
    return ranges(list).stream().noneMatch(range -> range.prefixLength() == 0);
  }

  /// Whether the second list has a range that no range of the first one covers.
  public static boolean widens(List<String> was, List<String> is) {
    var admitted = ranges(was);
    return ranges(is).stream()
        .anyMatch(range -> admitted.stream().noneMatch(outer -> covers(outer, range)));
  }

  private static boolean covers(Cidr outer, Cidr inner) {
    return outer.prefixLength() <= inner.prefixLength() && outer.contains(inner.network());
  }

  private static List<Cidr> ranges(List<String> list) {
    return (list.isEmpty() ? EVERYBODY : list).stream().map(Cidr::parseAddressOrRange).toList();
  }
}
