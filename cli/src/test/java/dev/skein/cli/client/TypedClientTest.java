package dev.skein.cli.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Empty;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.train.FakeDaemon;
import dev.skein.cli.train.FakeDaemon.Answer;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TypedClientTest {
  private static final Node BINARY = Node.newBuilder().setId("binary").build();

  private final AtomicReference<String> answer = new AtomicReference<>("");
  private FakeDaemon daemon;
  private EngineClient client;

  @BeforeEach
  void start(@TempDir Path directory) throws IOException {
    Path socket = directory.resolve("s");
    daemon =
        new FakeDaemon(
            socket,
            request ->
                request.target().equals("/binary")
                    ? Answer.stream(ProtoJson.BINARY, BINARY.toByteArray())
                    : Answer.json(200, answer.getAndSet("").replace('\'', '"')));
    client = new EngineClient(DaemonAddress.unix(socket), null);
  }

  @AfterEach
  void stop() throws IOException {
    client.close();
    daemon.close();
  }

  private Node get(String json) throws IOException {
    answer.set(json);
    return client.get("/nodes/n", Node.getDefaultInstance());
  }

  private void update(Node node) throws IOException {
    client.post(
        "/nodes/n/update",
        node.getSpec().toBuilder().setName("b").build(),
        Empty.getDefaultInstance());
  }

  @Test
  void messagesTravelAsTheJsonOfTheApi() throws IOException {
    Node node = get("{'ID':'n','Later':1,'Spec':{'Name':'a','Role':'worker'}}");
    assertThat(node.getSpec().getRole()).isEqualTo(NodeRole.NODE_ROLE_WORKER);
    update(node);
    assertThat(daemon.requests().getLast().body())
        .isEqualTo("{\"Name\":\"b\",\"Labels\":{},\"Role\":\"worker\"}");

    answer.set("[{'ID':'a'},{'ID':'b'}]");
    List<Node> nodes = new ArrayList<>();
    client.each("/nodes", Node.getDefaultInstance(), nodes::add);
    assertThat(nodes).extracting(Node::getId).containsExactly("a", "b");
  }

  @Test
  void whatANewerDaemonKnowsCanBeReadButNotDroppedByAnUpdate() throws IOException {
    for (String newer : new String[] {"'Later':0", "'Role':'witness'"}) {
      Node node = get("{'Spec':{'Name':'a'," + newer + "}}");
      assertThat(node.getSpec().getName()).isEqualTo("a");
      assertThatThrownBy(() -> update(node)).hasMessageStartingWith("Nothing was changed");
    }
    assertThat(daemon.requests()).allMatch(request -> request.method().equals("GET"));
  }

  @Test
  void anAnswerOfAnotherShapeIsNotFromADaemon() {
    assertThatThrownBy(() -> get("{'Spec':{'Name':7}}"))
        .isInstanceOf(UnreachableException.class)
        .hasMessageContaining("Spec.Name: expected a string");
  }

  @Test
  void anAnswerMayComeInProtobufsOwnFormat() throws IOException {
    assertThat(client.get("/binary", Node.getDefaultInstance())).isEqualTo(BINARY);
  }
}
