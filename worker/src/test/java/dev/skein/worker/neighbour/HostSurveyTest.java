package dev.skein.worker.neighbour;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.NodePort;
import dev.skein.worker.runtime.DockerSocket;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class HostSurveyTest {

  @Test
  void aPortOfTheProxyIsNotBusyEvenBeforeTheMeshKnowsIt() throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        var survey = new HostSurvey(List.of(), null, DockerSocket.OFF, () -> 0)) {
      var _ = survey.refresh(Set::of, Set::of, List.of());
      assertThat(survey.host().getBusyPortsList())
          .map(NodePort::getPort)
          .contains(socket.getLocalPort());

      var _ = survey.refresh(Set::of, Set::of, List.of(ProcessHandle.current().pid()));
      assertThat(survey.host().getBusyPortsList())
          .map(NodePort::getPort)
          .doesNotContain(socket.getLocalPort());
    }
  }
}
