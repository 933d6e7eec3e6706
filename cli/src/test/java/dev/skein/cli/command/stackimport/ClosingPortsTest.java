package dev.skein.cli.command.stackimport;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.client.TypedClient;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClosingPortsTest {
  /// A node as the client reads it. Its ufw allows only 443/tcp, and a forward rule denies 9000.
  private static Node node() throws IOException {
    var text =
        """
        description {
          hostname: "n1"
          host_firewall {
            chains {
              tool: TOOL_UFW
              ports { protocol: "tcp" first: 1 last: 442 verdict: VERDICT_DEFAULT }
              ports { protocol: "tcp" first: 444 last: 65535 verdict: VERDICT_DEFAULT }
              ports { protocol: "udp" first: 1 last: 65535 verdict: VERDICT_DEFAULT }
            }
            chains {
              forward: true
              ports { protocol: "tcp" first: 9000 last: 9000 verdict: VERDICT_RESTRICTED }
            }
          }
        }
        """;
    var json = ProtoJson.toJson(TextFormat.parse(text, Node.class));
    return TypedClient.read(json, Node.getDefaultInstance());
  }

  private static ServiceSpec.Builder publishing(String port) throws IOException {
    var spec = ServiceSpec.newBuilder();
    TextFormat.merge(port, spec.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80));
    return spec;
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          published_port: 80                         | ufw allow 80/tcp  | host-firewall:80/tcp
          published_port: 443 protocol: PROTOCOL_UDP | ufw allow 443/udp | host-firewall:443/udp
          publish_mode: PUBLISH_MODE_HOST            | ufw allow PORT    | host-firewall:80/tcp
          published_port: 9000                       | by its rules      |
          published_port: 443                        |                   |
          published_port: 80 host_addr: '127.0.0.1'  |                   |
          """)
  void findsClosedPortsAndTheExceptionsThatOpenThem(String port, String advice, String exception)
      throws IOException {
    var spec = publishing(port).build();
    var service = Service.newBuilder().setSpec(spec);
    service.getEndpointBuilder().addAllPorts(spec.getEndpointSpec().getPortsList());

    var sentences = ClosingPorts.explain(node(), spec);

    if (advice == null) {
      assertThat(sentences).isEmpty();
    } else {
      assertThat(sentences).singleElement().asString().contains("the firewall of n1", advice);
    }
    assertThat(String.join(" ", ClosingPorts.exceptions(node(), service.build())))
        .isEqualTo(exception == null ? "" : exception);
  }

  @Test
  void anExceptionInTheFileOpensItsPort() throws IOException {
    var spec = publishing("published_port: 80").addTaskFirewallAllow("host-firewall:80");

    assertThat(ClosingPorts.explain(node(), spec.build())).isEmpty();
  }

  @Test
  void aNodeWithoutAFirewallClosesNothing() throws IOException {
    var spec = publishing("published_port: 80").build();

    assertThat(ClosingPorts.explain(Node.getDefaultInstance(), spec)).isEmpty();
  }
}
