package dev.skein.chaos.drill;

import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ChaosNode;
import dev.skein.chaos.probe.AppProbe;
import dev.skein.chaos.probe.CommandProbe;
import dev.skein.chaos.probe.PortProbe;
import dev.skein.chaos.probe.ProbeClient;
import dev.skein.chaos.probe.Reply;
import dev.skein.chaos.probe.UrlProbe;
import dev.skein.cli.framework.FailureException;
import dev.skein.common.text.UserText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;

/// Tries [ProbeCandidates] through every node of a healthy stack. What the stack answers becomes
/// the expected answer.
///
/// @param warnings receives what the probes can't see, in whole sentences
record ProbeTrial(ChaosCluster cluster, ProbeClient client, List<String> warnings) {

  /// With these statuses, a guard may have answered in the application's place.
  private static final Set<Integer> REFUSALS = Set.of(403, 429);

  private static final int ANSWER_BYTES_MAX = 4_096;
  private static final int NAMES_MAX = 5;

  /// A request through every node at once could overload a slow application.
  private static final int IN_FLIGHT_MAX = 3;

  /// @throws FailureException if a URL answers with an error of the server
  List<AppProbe> of(String service, ProbeCandidates candidates) throws FailureException {
    var found = new ArrayList<AppProbe>();
    for (var choices : candidates.entrances()) {
      firstThatAnswers(choices).ifPresent(found::add);
    }
    for (var route : candidates.guarded()) {
      warnings.add(
          "The route %s lets no stranger in. To probe it, give its headers with --probes."
              .formatted(route));
    }
    // The kernel accepts connections for a server that hangs, so a port alone shows too little.
    if (found.stream().noneMatch(UrlProbe.class::isInstance)) {
      firstThatAnswers(candidates.commands()).ifPresent(found::add);
    }
    if (found.isEmpty()) {
      warnings.add("No probe watches %s. Give one with --probes.".formatted(service));
    }
    return found;
  }

  private Optional<AppProbe> firstThatAnswers(List<AppProbe> choices) throws FailureException {
    var failure = "";
    for (var probe : choices) {
      var replies = ask(probe);
      if (replies.values().stream().anyMatch(reply -> isAnswer(probe, reply))) {
        if (!failure.isEmpty()) {
          warnings.add("%s; %s is used instead.".formatted(failure, describe(probe)));
        }
        return Optional.of(settled(probe, replies));
      }
      var status = replies.values().stream().mapToInt(Reply::status).max().orElse(0);
      if (probe instanceof UrlProbe && status >= 500) {
        throw new FailureException(
            "%s answers with status %d before any fault; repair that, or give other probes with --probes"
                .formatted(probe.label(), status));
      }
      if (failure.isEmpty()) {
        failure =
            "%s fails (%s)".formatted(describe(probe), replies.values().iterator().next().text());
      }
    }
    warnings.add(failure + ", and is left out.");
    return Optional.empty();
  }

  private static String describe(AppProbe probe) {
    return switch (probe) {
      case UrlProbe url -> url.label() + (url.verified() ? "" : " with any certificate");
      case PortProbe port -> "TCP port " + port.port();
      case CommandProbe command ->
          command.command().equals(List.of("true"))
              ? "The command true in " + command.service()
              : "The health check of " + command.service();
    };
  }

  /// The replies by node. A command has one reply.
  private Map<String, Reply> ask(AppProbe probe) {
    var nodes = probe instanceof CommandProbe ? cluster.nodes().subList(0, 1) : cluster.nodes();
    var replies = new LinkedHashMap<String, Reply>();
    try (var threads = Executors.newFixedThreadPool(IN_FLIGHT_MAX, Thread.ofVirtual().factory())) {
      var asked =
          nodes.stream()
              .map(node -> CompletableFuture.supplyAsync(() -> twice(probe, node), threads))
              .toList();
      for (var i = 0; i < nodes.size(); i++) {
        replies.put(nodes.get(i).name(), asked.get(i).join());
      }
    }
    return replies;
  }

  private Reply twice(AppProbe probe, ChaosNode node) {
    var first = probe.send(client, node.address(), ANSWER_BYTES_MAX);
    return isAnswer(probe, first) ? first : probe.send(client, node.address(), ANSWER_BYTES_MAX);
  }

  /// An application may answer its root with a status such as 404.
  private static boolean isAnswer(AppProbe probe, Reply reply) {
    return probe instanceof UrlProbe
        ? reply.status() >= 200 && reply.status() < 500 && !REFUSALS.contains(reply.status())
        : reply.isGood();
  }

  private AppProbe settled(AppProbe probe, Map<String, Reply> replies) {
    var status =
        replies.values().stream()
            .filter(it -> isAnswer(probe, it))
            .mapToInt(Reply::status)
            .min()
            .orElseThrow();
    var same = new ArrayList<String>();
    var others = new LinkedHashMap<String, Reply>();
    replies.forEach((node, reply) -> {
      if (isAnswer(probe, reply) && reply.status() == status) {
        same.add(node);
      } else {
        others.put(node, reply);
      }
    });
    if (!others.isEmpty()) {
      warnings.add(
          "%s does not answer through %s (%s), so only the other nodes get visitors."
              .formatted(
                  describe(probe),
                  UserText.some(others.keySet(), NAMES_MAX),
                  why(others.firstEntry().getValue())));
    }
    var nodes = others.isEmpty() ? List.<String>of() : List.copyOf(same);
    return switch (probe) {
      case UrlProbe url -> url.expecting(status, "").through(nodes);
      case PortProbe port -> new PortProbe(port.port(), nodes);
      case CommandProbe command -> command;
    };
  }

  private static String why(Reply reply) {
    return reply.isGood() ? "status " + reply.status() : reply.text();
  }
}
