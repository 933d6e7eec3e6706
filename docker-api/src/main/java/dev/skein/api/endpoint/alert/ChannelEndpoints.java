package dev.skein.api.endpoint.alert;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.Operation.operation;

import com.google.protobuf.Empty;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.ObjectHandlers;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.proto.v1.AddChannelRequest;
import dev.skein.proto.v1.AddedChannel;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertTestRequest;
import dev.skein.proto.v1.AlertTestResults;
import dev.skein.proto.v1.AlertsGrpc;
import dev.skein.proto.v1.MuteList;
import dev.skein.proto.v1.MuteRequest;
import dev.skein.proto.v1.MuteResponse;
import dev.skein.proto.v1.UnmuteRequest;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// The channels, their test and the mutes, below `/skein/v1/alerts`.
public record ChannelEndpoints(ControlClient control) {

  /// The leader gives each receiver 20 seconds.
  private static final int TEST_SECONDS = 35;

  public List<Operation<?, ?>> operations() {
    var channels = new ObjectHandlers<>(control, Kinds.ALERT_CHANNEL);
    return List.of(
        operation("GET /skein/v1/alerts/channels?filters", "channel.list", ADMIN)
            .answers(ReplyFormat.list(AlertChannel.class), channels::list),
        operation("POST /skein/v1/alerts/channels", "channel.create", ADMIN)
            .takes(AddChannelRequest.class)
            .answers(ReplyFormat.created(AddedChannel.class), this::add),
        operation("DELETE /skein/v1/alerts/channels/{id}", "channel.remove", ADMIN)
            .answersEmpty(204, channels::remove),
        operation("POST /skein/v1/alerts/test", "alert.test", ADMIN)
            .takes(AlertTestRequest.class)
            .answers(
                AlertTestResults.class,
                request ->
                    alerts()
                        .withDeadlineAfter(TEST_SECONDS, TimeUnit.SECONDS)
                        .test(request.body())),
        operation("GET /skein/v1/alerts/mutes", "alert.mutes", ADMIN)
            .answers(MuteList.class, _ -> alerts().listMutes(Empty.getDefaultInstance())),
        operation("POST /skein/v1/alerts/mute", "alert.mute", ADMIN)
            .takes(MuteRequest.class)
            .answers(MuteResponse.class, request -> at(request, alerts().mute(request.body()))),
        operation("POST /skein/v1/alerts/unmute", "alert.unmute", ADMIN)
            .takes(UnmuteRequest.class)
            .answers(MuteResponse.class, request -> at(request, alerts().unmute(request.body()))));
  }

  private AlertsGrpc.AlertsBlockingV2Stub alerts() {
    return control.call(AlertsGrpc::newBlockingV2Stub);
  }

  private AddedChannel add(ApiRequest<AddChannelRequest> request) throws StatusException {
    var added = alerts().addChannel(request.body());
    request.answerAt(added.getIndex());
    return added;
  }

  private static MuteResponse at(ApiRequest<?> request, MuteResponse response) {
    request.answerAt(response.getIndex());
    return response;
  }
}
