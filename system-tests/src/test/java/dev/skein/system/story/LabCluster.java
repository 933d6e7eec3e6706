package dev.skein.system.story;

import dev.skein.chaos.lab.TestLab;
import dev.skein.host.net.Namespace;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.file.Path;

/// Daemons in the network namespaces of a lab.
record LabCluster(TestLab lab) implements StoryCluster {
  @Override
  public Namespace outside() {
    return new Namespace(lab.network().orElseThrow());
  }

  @Override
  public Node node(String name) throws IOException {
    var node = lab.node(name);
    var hub = outside().file();
    return new Node(
        name,
        node.address(),
        node.socket(),
        new Namespace(hub.resolveSibling(hub.getFileName() + "-" + name)),
        node.namespaces().orElseThrow(),
        Path.of("/"),
        node.beside("files"));
  }

  @Override
  public Sandbox sandbox() {
    return lab.sandbox().orElseThrow();
  }
}
