package dev.skein.node.address;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.node.address.AddressCheck.Place;
import dev.skein.proto.v1.NodeRecord;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class AddressCheckTest {

  private static final Map<String, List<InetAddress>> MOVED =
      Map.of("eth0", at("10.0.0.6", "2001:db8::6"), "eth1", at("192.0.2.1"));

  private static List<InetAddress> at(String... addresses) {
    return Stream.of(addresses).map(InetAddress::ofLiteral).toList();
  }

  private static NodeRecord record(String address) {
    return NodeRecord.newBuilder().setAdvertiseHost(address).setListenAddr(address).build();
  }

  /// The record of a node that has seen its address on eth0.
  private static NodeRecord seen(String address) {
    var check = AddressCheck.of(record(address), Map.of("eth0", at(address)), Place.WORKER);
    assertThat(check.problem()).isEmpty();
    assertThat(check.moved()).isNull();
    return check.noted();
  }

  @Test
  void aWorkerAndAnOnlyNodeFollowTheNewAddressOfTheirInterface() {
    for (var place : List.of(Place.WORKER, Place.ALONE)) {
      assertThat(AddressCheck.of(seen("10.0.0.5"), MOVED, place).moved())
          .isEqualTo(seen("10.0.0.6"));
    }
  }

  @Test
  void aManagerThatOthersKnowByItsAddressStaysAndSaysHowToMove() {
    var one = AddressCheck.of(seen("10.0.0.5"), MOVED, Place.MANAGER);
    assertThat(one.moved()).isNull();
    assertThat(one.problem()).contains("10.0.0.5 is gone from eth0, which has 10.0.0.6", "demote");

    var only = AddressCheck.of(seen("10.0.0.5"), MOVED, Place.ONLY_MANAGER);
    assertThat(only.moved()).isNull();
    assertThat(only.problem()).contains("--advertise-addr 10.0.0.6", "swarm rejoin 10.0.0.6");
  }

  @Test
  void noNodeGuessesAmongAddressesOrMovesToAnotherInterface() {
    for (var interfaces :
        List.of(
            Map.of("eth0", at("10.0.0.6", "10.0.0.7")),
            Map.of("eth0", at("2001:db8::6")),
            Map.of("eth1", at("192.0.2.1")))) {
      var check = AddressCheck.of(seen("10.0.0.5"), interfaces, Place.WORKER);
      assertThat(check.moved()).isNull();
      assertThat(check.problem()).contains("It takes no tasks");
      assertThat(check.noted()).isEqualTo(seen("10.0.0.5"));
    }
  }

  @Test
  void anAddressThatWasNeverOnTheMachineIsForwardedToIt() {
    var check = AddressCheck.of(record("198.51.100.9"), MOVED, Place.WORKER);
    assertThat(check).isEqualTo(new AddressCheck(record("198.51.100.9"), "", null));
  }

  @Test
  void aManagerFollowsItsDataPathAddress() {
    var before =
        seen("10.0.0.6").toBuilder()
            .setDataPathAddr("192.0.2.9")
            .putInterfaces("192.0.2.9", "eth1")
            .build();
    assertThat(AddressCheck.of(before, MOVED, Place.MANAGER).moved())
        .extracting(NodeRecord::getAdvertiseHost, NodeRecord::getDataPathAddr)
        .containsExactly("10.0.0.6", "192.0.2.1");
  }
}
