package dev.skein.manager.floating.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.net.NumericAddress;
import dev.skein.manager.floating.state.ClusterFloating;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.network.PeerAddressConflicts;
import dev.skein.proto.v1.FloatingSettings;
import dev.skein.state.ClusterState;
import java.net.Inet4Address;

/// Validates the settings of the floating address.
public final class FloatingRules {
  /// From here on, the first byte marks multicast, reserved and broadcast addresses.
  private static final int FIRST_MULTICAST = 224;

  private FloatingRules() {}

  /// Checks the settings by themselves.
  public static void check(FloatingSettings settings) throws Rejection {
    if (!settings.getJob().matches("[\\w-]{0,63}")) {
      throw invalid("invalid floating-address-job: write the name of a service");
    }
    var text = settings.getAddress();
    if (text.isEmpty()) {
      if (!settings.getJob().isEmpty()) {
        throw invalid("floating-address-job needs an address: give one with --floating-address");
      }
      return;
    }
    var address = NumericAddress.parse(text).orElse(null);
    if (!(address instanceof Inet4Address) || !address.getHostAddress().equals(text)) {
      throw invalid(
          "invalid floating-address \"%s\": write one IPv4 address, such as 192.168.1.50", text);
    }
    var first = Byte.toUnsignedInt(address.getAddress()[0]);
    if (first == 0
        || first >= FIRST_MULTICAST
        || address.isLoopbackAddress()
        || address.isLinkLocalAddress()) {
      throw invalid(
          "invalid floating-address %s: it is a loopback, link-local, multicast or reserved"
              + " address",
          text);
    }
  }

  /// Checks changed settings against the cluster's nodes and services.
  public static void checkChange(ClusterState state, FloatingSettings settings) throws Rejection {
    if (settings.equals(ClusterFloating.settings(state))) {
      return;
    }
    var owner =
        NumericAddress.parse(settings.getAddress()).map(PeerAddressConflicts.owners(state)::get);
    if (owner.isPresent()) {
      throw invalid(
          "invalid floating-address %s: it is the address of node %s; choose an unused one",
          settings.getAddress(), NodeNames.of(owner.get()));
    }
    var job = settings.getJob();
    // A job that is created after it is named never runs on the other nodes.
    var fault = state.serviceByName(job) == null ? null : ClusterFloating.jobFault(state, job);
    if (fault != null) {
      throw invalid("service \"%s\" can't be the floating-address-job: %s", job, fault);
    }
  }
}
