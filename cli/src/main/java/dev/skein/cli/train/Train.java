package dev.skein.cli.train;

import com.google.protobuf.Message;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.Main;
import dev.skein.cli.command.Program;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Interrupts;
import dev.skein.cli.train.FakeDaemon.Answer;
import dev.skein.cli.train.FakeDaemon.Request;
import dev.skein.cli.whoami.TaskIdentity;
import dev.skein.cli.whoami.WhoamiServer;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.proto.v1.NodeSample;
import dev.skein.proto.v1.NodeUsage;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.RouteSummary;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.ServiceSample;
import dev.skein.proto.v1.SlotProgress;
import dev.skein.proto.v1.StatsResponse;
import dev.skein.proto.v1.TaskSample;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStats;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Runs typical client commands in one process, so that the JVM's ahead-of-time cache holds their
/// classes. Only the build runs it.
public final class Train {
  private static final String NODE =
      """
      {"ID":"n1","Version":{"Index":1},"Spec":{"Role":"worker","Availability":"active"},
       "Description":{"Hostname":"a","Engine":{"EngineVersion":"1"},
       "Resources":{"NanoCPUs":1000000000,"MemoryBytes":1048576}},
       "Status":{"State":"ready","Addr":"127.0.0.1"},
       "ManagerStatus":{"Leader":true,"Reachability":"reachable","Addr":"127.0.0.1:2377"}}\
      """;
  private static final String SERVICE =
      """
      {"ID":"s1","Version":{"Index":1},"Spec":{"Name":"web","Labels":{"a":"b"},
       "TaskTemplate":{"Runtime":"process","ContainerSpec":{"Image":"skein/process",
       "Command":["skein"],"Args":["whoami"]}},"Mode":{"Replicated":{"Replicas":1}},
       "UpdateConfig":{"Parallelism":1,"Monitor":0}},
       "Endpoint":{"Ports":[{"PublishedPort":80,"TargetPort":80,"Protocol":"tcp"}]},
       "ServiceStatus":{"RunningTasks":1,"DesiredTasks":1}}\
      """;
  private static final String TASK =
      """
      {"ID":"t1","ServiceID":"s1","NodeID":"n1","Slot":1,"DesiredState":"running",
       "CreatedAt":"2026-01-01T00:00:00Z","Spec":{"ContainerSpec":{"Image":"a"}},
       "Status":{"State":"running","Timestamp":"2026-01-01T00:00:00Z","Err":"x"}}\
      """;

  private static final List<String> COMMANDS =
      List.of(
          "version",
          "info",
          "node ls",
          "node ls -q --filter role=manager",
          "node ls --format {{.ID}}\\t{{json.}}",
          "node inspect self",
          "node inspect --pretty n1",
          "node ps",
          "node promote n1",
          "node demote --detach n1",
          "node update --availability drain --label-add a=b n1",
          "node rm --force n1",
          "service ls",
          "service ps web",
          "service inspect web",
          "service inspect --pretty web",
          "service inspect --format {{json.Spec}} web",
          "service create --name web --process --replicas 1 -p 80:80 -e A=b --limit-memory 1g"
              + " --restart-delay 1s --constraint node.role==worker -- skein whoami",
          "service update --env-add A=b --env-rm B --mount-add source=v,target=/v"
              + " --publish-add 81:81 --image x web",
          "service scale web=1",
          "service scale --detach web=1",
          "service logs web",
          "service rm web",
          "service create --detach --name web --no-resolve-image nginx",
          "network create net",
          "network ls",
          "network rm net",
          "route ls",
          "secret ls",
          "secret rm key",
          "config create key /etc/passwd",
          "volume create data",
          "volume ls",
          "volume rm data",
          "image ls",
          "task inspect t1",
          "exec --help",
          "events",
          "audit",
          "top --no-stream",
          "service stats --no-stream web",
          "swarm rebalance --dry-run",
          "doctor",
          "swarm init",
          "swarm join --token t 127.0.0.1:2377",
          "swarm join-token worker",
          "swarm join-token -q --rotate manager",
          "swarm update --task-history-limit 3",
          "swarm leave",
          "context ls",
          "system dial-stdio --help",
          "completion bash",
          "__complete node inspect n",
          "--help",
          "service create --help",
          "nose",
          "node ls --filtre");

  private Train() {}

  /// Runs the commands.
  @SuppressWarnings("try") // The daemon is used only through its socket.
  public static void main(String[] args) throws IOException {
    Path directory = Files.createTempDirectory("skein-train");
    Path socket = directory.resolve("s");
    List<String> failed = new ArrayList<>();
    try (FakeDaemon daemon = new FakeDaemon(socket, Train::answer)) {
      for (String command : COMMANDS) {
        if (run(Map.of("SKEIN_HOST", "unix://" + socket), List.of(command.split(" ", -1))) != 0) {
          failed.add(command);
        }
      }
    } finally {
      Files.deleteIfExists(directory);
    }
    answerOnce();
    // Two commands are wrong on purpose, to train their messages too.
    if (failed.size() != 2) {
      throw new IllegalStateException(
          "two commands should fail in training, but these did: " + failed);
    }
    // Last, because it ends the process.
    Main.main(new String[] {"--version"});
  }

  static int run(Map<String, String> environment, List<String> words) {
    try (PrintStream sink =
        new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8)) {
      return new Program(CommandContext.real(sink, sink, environment, Interrupts.NONE, true))
          .run(words);
    }
  }

  // The sample task uses the same cache, because many of them may start at once.
  private static void answerOnce() throws IOException {
    InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    try (WhoamiServer server =
        new WhoamiServer(TaskIdentity.of(Map.of()), any, true, () -> 0L, _ -> {})) {
      Thread serving = Thread.ofPlatform().start(() -> serve(server));
      for (String target : List.of("/?format=json", "/health")) {
        try (Socket socket = new Socket(any.getAddress(), server.address().getPort())) {
          socket
              .getOutputStream()
              .write(
                  ("GET " + target + " HTTP/1.1\r\nConnection: close\r\n\r\n")
                      .getBytes(StandardCharsets.US_ASCII));
          socket.getInputStream().readAllBytes();
        }
      }
      server.drain(0, 1000);
      serving.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static void serve(WhoamiServer server) {
    try {
      server.serve();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static Answer answer(Request request) {
    String target = request.target();
    int end = target.indexOf('?');
    String path = end < 0 ? target : target.substring(0, end);
    if (path.endsWith("/logs")) {
      byte[] line =
          "com.docker.swarm.task.id=t1,com.docker.swarm.task.name=web.1 hello\n"
              .getBytes(StandardCharsets.UTF_8);
      byte[] frame = new byte[line.length + 8];
      frame[0] = 1;
      frame[7] = (byte) line.length;
      System.arraycopy(line, 0, frame, 8, line.length);
      return Answer.stream("application/vnd.docker.multiplexed-stream", frame);
    }
    if (path.endsWith("/convergence")) {
      return binary(
          ServiceConvergence.newBuilder()
              .setState(ConvergenceState.CONVERGENCE_STATE_CONVERGED)
              .setWantedTasks(1)
              .addSlots(SlotProgress.newBuilder().setState(TaskState.TASK_STATE_RUNNING)));
    }
    if (request.method().equals("POST")) {
      return Answer.json(200, path.equals("/swarm/init") ? "\"n1\"" : "{\"ID\":\"s1\"}");
    }
    return switch (path) {
      case "/nodes" -> Answer.json(200, "[" + NODE + "]");
      case "/networks", "/images/json" -> Answer.json(200, "[]");
      case "/services", "/secrets" -> Answer.json(200, "[" + SERVICE + "]");
      case "/tasks" -> Answer.json(200, "[" + TASK + "]");
      case "/info" ->
          Answer.json(
              200, "{\"Swarm\":{\"NodeID\":\"n1\",\"ControlAvailable\":true},\"Name\":\"a\"}");
      case "/swarm" ->
          Answer.json(
              200,
              "{\"Version\":{\"Index\":1},\"Spec\":{},"
                  + "\"JoinTokens\":{\"Worker\":\"w\",\"Manager\":\"m\"}}");
      case "/skein/v1/stats", "/skein/v1/services/web/stats" ->
          binary(
              StatsResponse.newBuilder()
                  .addNodes(NodeSample.newBuilder().setUsage(NodeUsage.getDefaultInstance()))
                  .addTasks(TaskSample.newBuilder().setUsage(TaskStats.getDefaultInstance()))
                  .addServices(ServiceSample.getDefaultInstance()));
      case "/skein/v1/routes" ->
          binary(RouteList.newBuilder().addRoutes(RouteSummary.getDefaultInstance()));
      case "/skein/v1/doctor" ->
          binary(
              Diagnosis.newBuilder().addFindings(Diagnosis.Finding.newBuilder().setPassed(true)));
      case "/version" -> Answer.json(200, "{\"Version\":\"1\",\"ApiVersion\":\"1.47\"}");
      case "/events" ->
          Answer.stream(
              "application/json",
              "{\"Type\":\"node\",\"Action\":\"create\",\"Actor\":{\"ID\":\"n1\"},\"time\":1}\n"
                  .getBytes(StandardCharsets.UTF_8));
      default ->
          Answer.json(
              200, path.startsWith("/nodes/") ? NODE : path.startsWith("/tasks/") ? TASK : SERVICE);
    };
  }

  /// No training command gets a message as JSON: with the classes of protobuf's descriptors in the
  /// cache, every command would start a tenth later.
  static Answer binary(Message.Builder message) {
    return Answer.stream(ProtoJson.BINARY, message.build().toByteArray());
  }
}
