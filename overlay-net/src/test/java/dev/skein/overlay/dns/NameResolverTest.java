package dev.skein.overlay.dns;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.NetworkUpdate;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.Type;

class NameResolverTest {
  private static final String NETWORKS =
      """
      complete: true
      networks {
        network_id: 'a' network { id: 'a' spec { name: 'shop_default' } }
        services {
          service_id: 'web' stack: 'shop' virtual_ips: '10.0.0.2' ports { target_port: 80 }
          names: ['shop_web', 'my_db', 'admin.test', 'Marker.Test', 'blog_db']
          private_names: ['marker.test', 'blog_db']
        }
        endpoints {
          id: 'shop' service_id: 'web' stack: 'shop' addresses: '10.0.0.3' ready: true
          names: ['shop_web.1.shop', 'Host.Test'] private_names: 'host.test'
        }
        endpoints { id: 'blog' service_id: 'other' stack: 'blog' addresses: '10.0.0.4' }
        endpoints { id: 'container' addresses: '10.0.0.5' }
      }
      networks {
        network_id: 'b' network { id: 'b' spec { name: 'blog_default' } }
        services { service_id: 'db' stack: 'blog' virtual_ips: '10.0.1.2' names: 'blog_db' }
      }
      """;

  private static Optional<List<String>> ask(String asker, String name, int type)
      throws IOException {
    return ask(NETWORKS, asker, name, type);
  }

  private static Optional<List<String>> ask(String update, String asker, String name, int type)
      throws IOException {
    var table = NetworkTable.EMPTY.with(TextFormat.parse(update, NetworkUpdate.class));
    var networks =
        Stream.of("a", "b").map(id -> Objects.requireNonNull(table.networks().get(id))).toList();
    var question = Record.newRecord(Name.fromString(name, Name.root), type, DClass.IN);
    return NameResolver.answer(networks, asker, question)
        .map(all -> all.stream().map(Record::rdataToString).toList());
  }

  @ParameterizedTest
  @CsvSource({
    "marker.test, A", "MARKER.test, A", "tasks.marker.test, A", "marker.test.shop_default, A",
    "tasks.blog_db.shop_default, A", "_80._tcp.marker.test, SRV", "host.test, A",
        "HOST.test.shop_default, A"
  })
  void aPrivateNameExistsOnlyForTheTasksOfItsStack(String name, String type) throws IOException {
    assertThat(ask("shop", name, Type.value(type)).orElseThrow()).hasSize(1);
    for (var asker : List.of("blog", "container", "unknown")) {
      assertThat(ask(asker, name, Type.value(type))).as(asker).isEmpty();
    }
  }

  @Test
  void anotherStackFindsItsOwnServiceAndThePublicNames() throws IOException {
    assertThat(ask("blog", "blog_db", Type.A)).contains(List.of("10.0.1.2"));
    for (var name : List.of("shop_web", "my_db", "admin.test")) {
      assertThat(ask("blog", name, Type.A)).contains(List.of("10.0.0.2"));
    }
  }

  @Test
  void aTasksOwnStackWinsANameThatSeveralStacksUse() throws IOException {
    // One deployer has all these stacks, so they have the same scope for private names.
    var update =
        """
        complete: true
        networks {
          network_id: 'a' network { id: 'a' spec { name: 'shared' } }
          services {
            service_id: 'p' stack: 'prod' own_stack: 'prod' virtual_ips: '10.0.0.2'
            names: ['prod_db', 'db', 'cache']
          }
          services {
            service_id: 's' stack: 'prod' own_stack: 'staging' virtual_ips: '10.0.0.3'
            names: ['staging_db', 'db']
          }
          endpoints { id: 'prod' service_id: 'pw' stack: 'prod' own_stack: 'prod' }
          endpoints { id: 'staging' service_id: 'sw' stack: 'prod' own_stack: 'staging' }
          endpoints { id: 'plain' service_id: 'plain' }
        }
        networks {
          network_id: 'b' network { id: 'b' spec { name: 'staging_default' } }
          services { service_id: 'c' own_stack: 'staging' virtual_ips: '10.0.1.2' names: 'cache' }
          endpoints { id: 'staging' service_id: 'sw' own_stack: 'staging' }
        }
        """;
    assertThat(ask(update, "staging", "db", Type.A)).contains(List.of("10.0.0.3"));
    assertThat(ask(update, "prod", "db", Type.A)).contains(List.of("10.0.0.2"));
    assertThat(ask(update, "staging", "cache", Type.A)).contains(List.of("10.0.1.2"));
    assertThat(ask(update, "staging", "prod_db", Type.A)).contains(List.of("10.0.0.2"));
    assertThat(ask(update, "plain", "db", Type.A).orElseThrow()).hasSize(2);
  }
}
