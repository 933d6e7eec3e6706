package dev.skein.manager.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.EventsRequest;
import io.grpc.CallOptions;
import io.grpc.InsecureChannelCredentials;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ManagerChannelsTest {
  private static final int EVENTS = 200;

  private final ManagerChannels channels = new ManagerChannels(InsecureChannelCredentials.create());
  private final Semaphore parsed = new Semaphore(0);
  private Server server;

  @BeforeEach
  void start() throws IOException {
    var service =
        new ControlGrpc.ControlImplBase() {
          @Override
          public void events(EventsRequest request, StreamObserver<Event> out) {
            for (var index = 1; index <= EVENTS; index++) {
              out.onNext(Event.newBuilder().setIndex(index).build());
            }
            out.onCompleted();
          }
        };
    server =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(service)
            .build()
            .start();
  }

  @AfterEach
  void stop() {
    channels.close();
    server.shutdownNow();
  }

  private BlockingClientCall<EventsRequest, Event> events() {
    var method = ControlGrpc.getEventsMethod();
    var counting =
        new MethodDescriptor.Marshaller<Event>() {
          @Override
          public InputStream stream(Event event) {
            return method.streamResponse(event);
          }

          @Override
          public Event parse(InputStream stream) {
            parsed.release();
            return method.parseResponse(stream);
          }
        };
    return ClientCalls.blockingV2ServerStreamingCall(
        channels.to("127.0.0.1:" + server.getPort()),
        method.toBuilder(method.getRequestMarshaller(), counting).build(),
        CallOptions.DEFAULT,
        EventsRequest.getDefaultInstance());
  }

  @Test
  void aMessageThatNobodyReadsIsTakenOutOfItsBuffer() throws Exception {
    assertThat(events().read().getIndex()).isEqualTo(1);
    assertThat(parsed.tryAcquire(2, 30, TimeUnit.SECONDS)).isTrue();
    assertThat(parsed.availablePermits()).as("messages that were not requested").isZero();
  }

  @Test
  void aManagerThatRefusedAConnectionIsChosenOnlyIfThereIsNoOther() throws Exception {
    var live = "127.0.0.1:" + server.getPort();
    // The server listens only on the other address.
    var dead = "127.0.0.2:" + server.getPort();
    var call =
        ControlGrpc.newBlockingStub(channels.to(dead)).events(EventsRequest.getDefaultInstance());
    assertThatThrownBy(call::next).hasMessageContaining("UNAVAILABLE");
    var random = new Random(1);

    for (var i = 0; i < 20; i++) {
      assertThat(channels.toAny(List.of(dead, live), random)).isSameAs(channels.to(live));
    }
    assertThat(channels.toAny(List.of(dead), random)).isSameAs(channels.to(dead));
  }

  @Test
  void allMessagesComeInOrderAndBeforeTheEnd() throws Exception {
    var call = events();
    var indexes = new ArrayList<Long>();
    for (var event = call.read(); event != null; event = call.read()) {
      indexes.add(event.getIndex());
    }
    assertThat(indexes).isEqualTo(LongStream.rangeClosed(1, EVENTS).boxed().toList());
  }
}
