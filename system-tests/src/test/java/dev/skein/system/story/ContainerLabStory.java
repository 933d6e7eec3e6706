package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.format.Json;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.nio.file.Path;

/// A story that needs the lab of [ContainerLabStoryTest].
abstract class ContainerLabStory extends TwoNodeStory {
  static TestLab lab;

  static void undoTheEarlierStory() throws Exception {
    for (var service : lab.list("/services")) {
      lab.remove(Json.text(service, "ID"));
    }
    for (var node : lab.nodes()) {
      node.start();
      skein("node update --availability active ?", node.name());
      Await.soon(node + " has no task", () -> assertThat(node.taskProcesses()).isEmpty());
    }
  }

  static Path namespacesOf(String node) throws IOException {
    return lab.node(node).namespaces().orElseThrow();
  }
}
