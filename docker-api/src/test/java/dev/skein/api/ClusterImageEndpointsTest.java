package dev.skein.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.api.HttpClientSocket.Answer;
import dev.skein.common.crypto.Sha256;
import dev.skein.host.file.BlobStore;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.image.service.ImageRecordsService;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.ImageList;
import dev.skein.proto.v1.ImageQuery;
import dev.skein.proto.v1.ImagesGrpc;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import dev.skein.state.Watch;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.ServerInterceptors;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The API of the cluster's images, over the leader's own service and real stores of blobs.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class ClusterImageEndpointsTest {
  private static final String MANIFEST = "{\"schemaVersion\":2,\"config\":%s,\"layers\":[%s]}";

  @TempDir private Path directory;
  private final InMemoryStore store = new InMemoryStore();
  private ApiFixture api;
  private HttpClientSocket client;
  private Server localServer;
  private ManagedChannel local;

  /// The node has pulled another `web:1` from a registry.
  private static final class LocalImages extends ImagesGrpc.ImagesImplBase {
    @Override
    public void list(ImageQuery query, StreamObserver<ImageList> caller) {
      var list = ImageList.newBuilder();
      list.addImagesBuilder().setId(digest("pulled")).addRepoTags("web:1").addRepoTags("own:1");
      caller.onNext(list.build());
      caller.onCompleted();
    }
  }

  @BeforeEach
  void start() throws IOException {
    var clock = InstantSource.system();
    var admission = new Admission(List::of, new SecureRandom());
    var records =
        new ImageRecordsService(
            store, new MutationExecutor(store, admission, clock, Runnable::run), clock);
    api =
        ApiFixture.over(() ->
            ServerInterceptors.intercept(records, CallerInterceptor.forLocalCalls(FakeNode.ID)));
    var name = directory.toString();
    localServer =
        InProcessServerBuilder.forName(name).addService(new LocalImages()).build().start();
    local = InProcessChannelBuilder.forName(name).build();
    api.node.local = local;
    api.node.store = store;
    api.node.blobs = new BlobStore(directory.resolve("own"), 0);
    api.node.becomeManager();
    var cluster = Cluster.newBuilder().setId("c1").setFeatureLevel(FeatureLevels.PROGRAM).build();
    store.commit(ChangeSets.of(Instant.EPOCH, ChangeSets.create(cluster)));
    addNode(store, FakeNode.ID, "m1", FeatureLevels.PROGRAM);
    client = api.connect();
  }

  private static void addNode(InMemoryStore to, String id, String name, int level) {
    var node = Node.newBuilder().setId(id);
    node.getDescriptionBuilder().setHostname(name).setFeatureLevel(level);
    node.getStatusBuilder().setState(NodeState.NODE_STATE_READY);
    node.getManagerStatusBuilder().setRaftId(id);
    to.commit(ChangeSets.of(Instant.EPOCH, ChangeSets.create(node.build())));
  }

  @AfterEach
  void stop() throws IOException {
    client.close();
    api.close();
    local.shutdownNow();
    localServer.shutdownNow();
  }

  private static String digest(String content) {
    return "sha256:" + Sha256.hex(content.getBytes(UTF_8));
  }

  private static String descriptor(String content) {
    return "{\"mediaType\":\"a/b\",\"digest\":\"%s\",\"size\":%d}"
        .formatted(digest(content), content.length());
  }

  /// Returns its descriptor.
  private String upload(String content) throws IOException {
    var answer = client.request("PUT", "/skein/v1/blobs/" + digest(content), content);
    assertThat(answer.status()).as(answer.body()).isEqualTo(201);
    return descriptor(content);
  }

  private String manifest(String architecture, String layer) throws IOException {
    var config =
        """
        {"os":"linux","architecture":"%s","created":"2026-01-01T00:00:00Z",
         "config":{"Labels":{"team":"shop"},"Cmd":["serve"]},"rootfs":{"diff_ids":["%s"]}}
        """
            .formatted(architecture, digest("files"));
    return MANIFEST.formatted(upload(config), layer);
  }

  private Answer push(String document, String tag) throws IOException {
    upload(document);
    return client.request(
        "POST",
        "/skein/v1/images",
        "{\"Digest\":\"%s\",\"Tags\":[\"%s\"]}".formatted(digest(document), tag));
  }

  private String missing(String content) throws IOException {
    var request = "{\"Digests\":[\"%s\"]}".formatted(digest(content));
    return client.request("POST", "/skein/v1/blobs/missing", request).body();
  }

  @Test
  void aPushedImageIsResolvedListedInspectedAndRemovedByItsName() throws IOException {
    assertThat(missing("layer")).contains(digest("layer"));
    var manifest = manifest("amd64", upload("layer"));
    assertThat(missing("layer")).doesNotContain("sha256");
    assertThat(push(manifest, "web:1").body())
        .contains("\"Tags\":[\"web:1\"]", "\"Holders\":[\"m1\"]", "no other node can keep one");
    assertThat(api.monitor.records.getLast().getTarget()).isEqualTo("web:1");
    var index = store.state().index();
    assertThat(push(manifest, "web:1").status()).isEqualTo(200);
    assertThat(store.state().index()).as("nothing is written again").isEqualTo(index);

    for (var name : List.of("docker.io/library/web:1", "other@" + digest(manifest))) {
      assertThat(client.get("/distribution/" + name + "/json").body())
          .contains(digest(manifest), "amd64", "oci.image.manifest");
    }
    assertThat(client.get("/images/json").json().getAsJsonArray())
        .map(image -> image.getAsJsonObject().get("RepoTags").toString())
        .containsExactly("[\"web:1\"]", "[\"own:1\"]");
    var ofTeam = "/images/json?filters=%7B%22label%22:%5B%22team=shop%22%5D%7D";
    assertThat(client.get(ofTeam).json().getAsJsonArray()).hasSize(1);
    assertThat(client.get("/images/web:1/json").body()).contains("serve", "2026-01-01T00:00:00Z");
    assertThat(client.request("POST", "/skein/v1/images/prune", "").body())
        .doesNotContain("sha256");
    assertThat(client.request("DELETE", "/images/web:1", "").body())
        .contains("{\"Untagged\":\"web:1\"}", digest(manifest));
    assertThat(client.get("/skein/v1/images?name=web:1").body()).doesNotContain("sha256");
  }

  @Test
  void aDeployerGetsNoImageOrLayerOfOthersByItsDigest() throws IOException {
    var manifest = manifest("amd64", upload("layer"));
    push(manifest, "web:1");
    api.node.role = UserRole.USER_ROLE_DEPLOYER;

    assertThat(missing("layer")).contains(digest("layer"));
    assertThat(client.get("/distribution/web:1/json").status()).isEqualTo(404);
    assertThat(client.get("/distribution/x@" + digest(manifest) + "/json").status()).isEqualTo(404);
    var own = manifest("arm64", descriptor("layer"));
    for (var document : List.of(manifest, own)) {
      assertThat(push(document, "web:2").message()).contains("upload the blobs");
    }
    upload("layer");
    assertThat(missing("layer")).doesNotContain("sha256");
    assertThat(push(own, "web:1").message()).contains("named after one of your stacks");
  }

  @Test
  void aDeployerCannotMakeTheManagerCallItsLoopback() throws IOException {
    api.node.role = UserRole.USER_ROLE_DEPLOYER;
    assertThat(client.get("/distribution/localhost:5000/web/json").status()).isEqualTo(403);
    assertThat(client.request("POST", "/auth", "{\"serveraddress\":\"http://127.1:1\"}").message())
        .contains("only an admin may use the registry 127.1:1");
  }

  @Test
  void aCommitFetchesWhatOtherNodesHaveAndWaitsForTheSecondCopy() throws Exception {
    var layer = upload("layer");
    push(manifest("amd64", layer), "web:1");
    api.node.peer = api.node.blobs;
    api.node.blobs = new BlobStore(directory.resolve("empty"), 0);
    assertThat(missing("layer")).doesNotContain("sha256");
    var second = manifest("arm64", layer);
    upload(second);
    addNode(store, "w1", "w1", FeatureLevels.PROGRAM);
    try (var watch = store.watch()) {
      client.sendRequest("POST", "/skein/v1/images", "{\"Digest\":\"" + digest(second) + "\"}");
      var recorded = watch.take().after().objects(Kinds.IMAGE).get(digest(second));
      var copied = Objects.requireNonNull(recorded).toBuilder();
      copied.addHoldersBuilder().setNodeId("w1").setState(HolderState.HOLDER_STATE_COMPLETE);
      store.commit(ChangeSets.of(Instant.EPOCH, ChangeSets.update(Kinds.IMAGE, copied.build())));
    }
    assertThat(client.read().body()).contains("[\"m1\",\"w1\"]").doesNotContain("only one");
    assertThat(api.node.blobs.has(digest("layer"))).isTrue();
  }

  @Test
  void anIndexHasThePlatformsOfItsManifestsWithoutAttestations() throws IOException {
    var layer = upload("layer");
    var attestation = upload(MANIFEST.formatted(upload("{}"), upload("signed")));
    var index =
        """
        {"schemaVersion":2,"mediaType":"application/vnd.docker.distribution.manifest.list.v2+json",
         "manifests":[%s,%s,%s]}
        """
            .formatted(
                upload(manifest("amd64", layer)),
                upload(manifest("arm64", layer)),
                attestation.replace("}", ",\"platform\":{\"os\":\"unknown\"}}"));
    assertThat(push(index, "web").json().getAsJsonObject().getAsJsonArray("Platforms"))
        .map(platform -> platform.getAsJsonObject().get("Architecture").getAsString())
        .containsExactly("amd64", "arm64");
    assertThat(store.state().objects(Kinds.IMAGE).values())
        .singleElement()
        .satisfies(image -> assertThat(image.getBlobsCount()).isEqualTo(9));
  }

  @Test
  void aWrongOrBrokenUploadLeavesNothing() throws IOException {
    var target = "/skein/v1/blobs/" + digest("layer");
    assertThat(client.request("PUT", target, "other").message()).contains(digest("other"));
    try (var other = api.connect()) {
      assertThat(other.request("PUT", target + "?gzip=1", "layer").message()).contains("gzip");
    }
    try (var other = api.connect()) {
      assertThat(other.request("PUT", "/skein/v1/blobs/md5:1", "").message())
          .startsWith("invalid digest 'md5:1'");
    }
    try (var other = api.connect()) {
      other.send("PUT " + target + " HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nlay");
      other.endInput();
      assertThat(other.read().message()).contains("broke off");
    }
    assertThat(directory.resolve("own")).isEmptyDirectory();
  }

  @Test
  void aFaultyImageIsRefusedWithItsFault() throws IOException {
    var layer = upload("layer");
    assertThat(push(manifest("amd64", descriptor("absent")), "web").message())
        .contains("no node that is up has the blob " + digest("absent"));
    assertThat(push(manifest("amd64", layer.replace(":5}", ":6}")), "web").message())
        .endsWith("has 5 bytes, but the image says 6");
    assertThat(push(manifest("amd64", layer + "," + layer), "web").message())
        .contains("has 2 layers, but its configuration lists 1");
    assertThat(push("{\"schemaVersion\":1}", "web").message()).contains("schema version 2");
    assertThat(push("[".repeat(100_000), "web").message()).contains("is not JSON");
    var nested = manifest("amd64", layer);
    for (var level = 0; level < 256; level++) {
      nested = "{\"schemaVersion\":2,\"manifests\":[" + upload(nested) + "]}";
    }
    assertThat(push(nested, "web").message()).contains("more than 256 manifests");
    assertThat(store.state().objects(Kinds.IMAGE).isEmpty()).isTrue();
  }

  @Test
  void aManifestWithRandomDamageIsTakenOrRefusedWithAReason() throws IOException {
    var manifest = manifest("amd64", upload("layer"));
    var random = new Random(26);
    var parts = List.of("", "null", "[]", "{}", "-1", "\"", ",", "1e99", "\"manifests\":1,");
    for (var run = 0; run < 100; run++) {
      var at = random.nextInt(manifest.length() - 8);
      var damaged =
          new StringBuilder(manifest)
              .replace(at, at + random.nextInt(8), parts.get(random.nextInt(parts.size())));
      assertThat(push(damaged.toString(), "web").status()).as("%s", damaged).isIn(200, 400);
    }
  }

  @Test
  void aFollowerCatchesUpWithAnEntryThatChangesNothing() throws IOException {
    var follower = new InMemoryStore(store.state());
    var nothing = ChangeSets.of(Instant.EPOCH);
    store.commit(nothing);
    var watched = new AtomicBoolean();
    api.node.store =
        new ClusterStore() {
          @Override
          public ClusterState state() {
            var state = follower.state();
            if (watched.getAndSet(false)) {
              follower.commit(nothing);
            }
            return state;
          }

          @Override
          public Watch watch(Runnable available) {
            watched.set(true);
            return follower.watch(available);
          }

          @Override
          public CompletableFuture<Long> propose(ChangeSet set) {
            return store.propose(set);
          }

          @Override
          public CompletableFuture<ClusterState> read() {
            return store.read();
          }
        };
    assertThat(client.get("/skein/v1/images").status()).isEqualTo(200);
  }

  @Test
  void aWorkerSaysWhatIsNeeded() throws IOException {
    api.node.becomeWorker();
    assertThat(missing("layer")).contains("run this command on a manager");
  }

  @Test
  void anEmptyArchiveIsRefusedWithoutWaitingForMore() throws IOException {
    assertThat(client.request("POST", "/images/load", "").status()).isEqualTo(400);
  }
}
