package dev.skein.cli.train;

import dev.skein.cli.Main;
import dev.skein.cli.train.FakeDaemon.Answer;
import dev.skein.cli.train.FakeDaemon.Request;
import dev.skein.host.file.FileTree;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.RevisionSummary;
import dev.skein.proto.v1.StackHistory;
import dev.skein.proto.v1.StackList;
import dev.skein.proto.v1.StackServiceStatus;
import dev.skein.proto.v1.StackStatus;
import dev.skein.proto.v1.StackSummary;
import dev.skein.proto.v1.StoredImage;
import dev.skein.proto.v1.StoredImageList;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// As [Train], for the cache of the commands below `stack` and `image`. They need protobuf's
/// descriptors and the YAML parser, which would slow down the start of all other commands.
public final class TrainStack {
  private static final Map<String, String> PROJECT =
      Map.of(
          "compose.yaml",
          """
          name: shop
          x-common: &common {restart: always, env_file: .env}
          services:
            web:
              <<: *common
              build: .
              ports: ["${PORT:-80}:80"]
              volumes: ["./Dockerfile:/a:ro"]
              depends_on: {db: {condition: service_healthy}}
              deploy: {replicas: 2, resources: {limits: {cpus: 0.5, memory: 1g}}}
            db:
              image: db:1
              command: serve --quick
              environment: [A=b]
              healthcheck: {test: [CMD, probe], interval: 1s}
              volumes: ["data:/data"]
              secrets: [key]
          volumes: {data: {}}
          secrets: {key: {file: .env}}
          """,
          ".env",
          "PORT=8080\n",
          ".dockerignore",
          "*.md\n",
          "Dockerfile",
          "FROM base\n");

  private static final List<String> COMMANDS =
      List.of(
          "stack config --project-directory @",
          "stack diff --project-directory @",
          "stack deploy --project-directory @ --service db",
          "stack ls",
          "stack history shop",
          "stack services shop",
          "stack ps shop",
          "stack logs shop",
          "image ls",
          "image ls --cluster");

  private TrainStack() {}

  /// Runs the commands.
  @SuppressWarnings("try") // The daemon is used only through its socket.
  public static void main(String[] args) throws IOException {
    Path directory = Files.createTempDirectory("skein-train");
    Path socket = directory.resolve("s");
    Path project = Files.createDirectory(directory.resolve("project"));
    try (FakeDaemon daemon = new FakeDaemon(socket, TrainStack::answer)) {
      for (var file : PROJECT.entrySet()) {
        Files.writeString(project.resolve(file.getKey()), file.getValue());
      }
      var environment = Map.of("SKEIN_HOST", "unix://" + socket, "HOME", directory.toString());
      for (String command : COMMANDS) {
        var words =
            Stream.of(command.split(" ", -1)).map(word -> word.replace("@", project.toString()));
        if (Train.run(environment, words.toList()) != 0) {
          throw new IllegalStateException("this failed in training: " + command);
        }
      }
    } finally {
      FileTree.deleteOwn(directory);
    }
    // Last, because it ends the process.
    Main.main(new String[] {"--version"});
  }

  private static Answer answer(Request request) {
    String path = request.target().split("\\?", 2)[0];
    if (path.startsWith("/distribution/")) {
      return Answer.json(200, "{\"Descriptor\":{\"digest\":\"sha256:" + "a".repeat(64) + "\"}}");
    }
    return switch (path) {
      case "/nodes" ->
          Answer.json(
              200,
              "[{\"Description\":{\"Platform\":{\"OS\":\"linux\",\"Architecture\":\"x86_64\"}}}]");
      case "/skein/v1/images" ->
          Train.binary(
              StoredImageList.newBuilder()
                  .addImages(StoredImage.newBuilder().setDigest("sha256:" + "a".repeat(64))));
      case "/skein/v1/stacks" ->
          Train.binary(StackList.newBuilder().addStacks(StackSummary.getDefaultInstance()));
      case "/skein/v1/stacks/shop/history" ->
          Train.binary(
              StackHistory.newBuilder().addRevisions(RevisionSummary.getDefaultInstance()));
      case "/skein/v1/stacks/shop/deploy" ->
          Answer.json(200, "{\"Revision\":1,\"Changes\":[{\"Fields\":[{\"After\":\"a\"}]}]}");
      case "/skein/v1/stacks/shop/status" ->
          Train.binary(
              StackStatus.newBuilder()
                  .setState(DeploymentState.DEPLOYMENT_STATE_DEPLOYED)
                  .addServices(StackServiceStatus.getDefaultInstance()));
      default -> Train.answer(request);
    };
  }
}
