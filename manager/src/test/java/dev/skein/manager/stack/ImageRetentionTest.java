package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.image.admission.ImageAdmission;
import dev.skein.manager.image.query.ImageGrowthProblems;
import dev.skein.manager.image.state.ImageRetention;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.HoldingReport;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageRef;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.ShareKind;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import dev.skein.state.StateLimits;
import dev.skein.state.StoredImages;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// The tags that deployments create: their limits, their retention, and the alert about them.
class ImageRetentionTest extends OwnersWorld {
  /// Twenty deployments a day.
  private static final int TWO_YEARS = 14_600;

  private static final Duration MOMENT = Duration.ofSeconds(5);
  private static final String WEB = "docker.io/library/shop-web";

  private static String digest(int number) {
    return "sha256:%064x".formatted(number);
  }

  private static String commitTag(int number) {
    return "shop-web:%040x".formatted(number);
  }

  private static Image.Builder image(int number) {
    var image = Image.newBuilder().setId(digest(number));
    image.addBlobsBuilder().setDigest(image.getId()).setSize(10 << 20);
    image.addBlobsBuilder().setDigest(digest(-1)).setSize(500 << 20);
    return image;
  }

  /// Returns the first tag, pinned.
  private String commit(Principal caller, boolean forDeployment, int number, String... tags)
      throws Rejection {
    var image = image(number).addAllTags(List.of(tags)).setForDeployment(forDeployment);
    ask(caller, new ImageAdmission.Commit(image.build(), "a", world.now()));
    world.settle();
    var report = HoldingReport.newBuilder().setDigest(image.getId()).build();
    var copied = new ImageAdmission.Report(report, "b", world.now());
    copied.decide(world.state()).changes().forEach(world::change);
    world.settle();
    return tags[0] + "@" + image.getId();
  }

  private String build(int number, String... tags) throws Rejection {
    return commit(ADMIN, true, number, tags);
  }

  private void deploy(String image) throws Rejection {
    spec("web").getTaskTemplateBuilder().setRuntime("container");
    container("web").setImage(image);
    deployed();
  }

  /// Builds images whose deployments never began, and lets that wait end.
  private void abandon(String repository, int from, int to) throws Rejection {
    for (var number = from; number <= to; number++) {
      build(number, repository + ":" + number);
    }
    world.pass(ImageRetention.AWAITED_MAX.plus(MOMENT));
  }

  private void update(ClusterSpec.Builder spec, boolean byDocker) throws Rejection {
    var request =
        UpdateClusterRequest.newBuilder()
            .setVersion(world.state().clusterOrEmpty().getVersion())
            .setSpec(spec)
            .setKeepBeyondDocker(byDocker);
    ask(ADMIN, new Mutation.UpdateCluster(request.build(), world.now()));
    world.pass(MOMENT);
  }

  private void retain(int count) throws Rejection {
    update(ClusterSpec.newBuilder().setImageRetention(count), false);
  }

  private List<Image> images() {
    return List.copyOf(world.state().objects(Kinds.IMAGE).values());
  }

  private List<String> tags() {
    return images().stream()
        .flatMap(image -> ImageTags.all(image).stream())
        .map(StoredImages::familiar)
        .toList();
  }

  private static List<String> webTags(int from, int to) {
    return IntStream.rangeClosed(from, to).mapToObj(number -> "shop-web:" + number).toList();
  }

  private List<Problem> problems() {
    return ImageGrowthProblems.of(new Observation(world.state(), Map.of(), List.of(), world.now()));
  }

  @Test
  void anImageStaysWhileAKeptBackupInADirectoryNeedsIt() throws Exception {
    retain(1);
    deploy(build(1, "shop-web:1"));
    backUpToDirectory();
    for (var number = 2; number <= 15; number++) {
      deploy(build(number, "shop-web:" + number));
    }
    world.pass(Duration.ofDays(2));
    backUpToDirectory();

    assertThat(tags()).contains("shop-web:1").doesNotContain("shop-web:2");

    backUpToDirectory();
    deploy(build(16, "shop-web:16"));
    world.pass(MOMENT);
    assertThat(tags()).doesNotContain("shop-web:1");
  }

  /// Records a backup in a directory that keeps two.
  private void backUpToDirectory() {
    var cluster = world.state().clusterOrEmpty().toBuilder();
    var ages = new ImageRetention(world.state()).agesAfterBackup(2);
    cluster.getBackupStatusBuilder().clearImageAges().putAllImageAges(ages);
    world.change(ChangeSets.update(cluster.build()));
  }

  @Test
  void onlyTheTagsOfRevisionsAndTheNewestUnusedOnesStay() throws Exception {
    for (var number = 1; number <= 15; number++) {
      deploy(build(number, "shop-web:" + number, "shop-web:also-" + number));
    }
    world.pass(Duration.ofDays(2));
    assertThat(images()).as("retention is opt-in").hasSize(15);

    retain(2);
    var oldest = 15 - StackRevisions.REVISIONS_KEPT + 1;
    assertThat(tags())
        .containsAll(webTags(oldest - 1, 15))
        .contains("shop-web:also-" + oldest)
        .hasSize(2 * (StackRevisions.REVISIONS_KEPT + 1));
    assertThat(StoredImages.holdings(world.state(), "a")).hasSameSizeAs(images());
    assertThat(records()).hasSameSizeAs(images());
    rollBack(oldest);
    finish();
  }

  @Test
  void anUnchangedImageLosesItsOldTags() throws Exception {
    retain(1);
    for (var number = 1; number <= 15; number++) {
      deploy(build(1, "shop-web:" + number));
    }
    // The same digest changes no service, so that keeps the first tag.
    world.pass(ImageRetention.AWAITED_MAX);
    assertThat(tags()).containsExactly("shop-web:1", "shop-web:14", "shop-web:15");
    assertThat(images().getFirst().getAwaitedPushesList()).isEmpty();
  }

  @Test
  void theTagThatWasLastDeployedStaysAlthoughTheServiceNamesAnOlderOne() throws Exception {
    retain(1);
    deploy(build(1, "shop-web:1"));
    deploy(build(1, "shop-web:2"));
    build(1, "pr-1-web:1");
    abandon("shop-web", 3, 4);
    abandon("pr-2-web", 5, 5);
    assertThat(tags()).containsExactly("shop-web:1", "shop-web:2", "shop-web:4", "pr-2-web:5");
  }

  @Test
  void tagsThatExistedBeforeOrThatAUserPushedStay() throws Exception {
    commit(ADMIN, false, 1, "shop-web:before");
    commit(ADMIN, false, 2, "shop-web:pushed");
    build(3, "shop-web:promoted");
    commit(ADMIN, false, 3, "shop-web:promoted");
    commit(ADMIN, false, 4, "shop-web:moved");
    build(5, "shop-web:moved");
    build(1, "shop-web:before");
    retain(1);
    abandon("shop-web", 6, 8);
    assertThat(tags())
        .map(tag -> tag.replace("shop-web:", ""))
        .containsExactly("before", "pushed", "promoted", "moved", "8");
  }

  @Test
  void aServiceThatIsRemovedAtOnceHasDeployedItsImage() throws Exception {
    retain(1);
    for (var number = 1; number <= 3; number++) {
      run(ADMIN, "other", build(number, "shop-web:" + number));
      world.settle();
      var request = RemoveServiceRequest.newBuilder();
      request.setRef(List.copyOf(world.state().services().values()).getFirst().getId());
      ask(ADMIN, new Mutation.RemoveService(request.build()));
      world.passWorking(MOMENT);
    }
    world.pass(MOMENT);
    assertThat(tags()).containsExactly("shop-web:3");
  }

  @Test
  void aServiceWithoutRevisionsKeepsItsTagOrItsDigest() throws Exception {
    retain(1);
    build(1, "shop-web:by-tag");
    build(2, "shop-web:by-digest");
    run(ADMIN, "other", "shop-web:by-tag");
    run(ADMIN, "other", "shop-web@" + digest(2));
    abandon("shop-web", 3, 5);
    world.pass(StoredImages.GRACE.multipliedBy(2));
    assertThat(tags()).containsExactly("shop-web:by-tag", "shop-web:by-digest", "shop-web:5");
    assertThat(images()).map(Image::getId).containsExactly(digest(1), digest(2), digest(5));
  }

  @Test
  void aBuildWaitsForItsDeploymentAlsoUnderANewLeader() throws Exception {
    abandon("shop-web", 1, 1);
    retain(1);
    var slow = build(1, "shop-web:1");
    for (var number = 2; number <= 14; number++) {
      deploy(build(number, "shop-web:" + number));
    }
    world.changeLeader().pass(Duration.ofHours(12));
    assertThat(tags()).contains("shop-web:1").doesNotContain("shop-web:2");
    deploy(slow);
  }

  @Test
  void repositoriesThatNothingUsesShareOneCount() throws Exception {
    retain(2);
    abandon("shop-web", 1, 2);
    deploy(build(3, "shop-web:3"));
    for (var number = 4; number <= 8; number++) {
      abandon("pr-" + number + "-web", number, number);
    }
    assertThat(tags())
        .containsExactly("shop-web:1", "shop-web:2", "shop-web:3", "pr-7-web:7", "pr-8-web:8");
  }

  @Test
  void nodesLearnWhichCopiesToDeleteOnlyWithRetention() throws Exception {
    build(1, "shop-web:1");
    run(ADMIN, "other", "shop-web@" + digest(3));
    var gone = List.of(WEB + ":2", WEB + "@" + digest(2));
    var copies = new ArrayList<>(gone);
    copies.addAll(List.of(WEB + ":1", WEB + "@" + digest(1), WEB + "@" + digest(3)));
    assertThat(ImageRetention.removed(world.state(), copies)).isEmpty();
    retain(1);
    assertThat(ImageRetention.removed(world.state(), copies)).isEqualTo(gone);
  }

  @Test
  void dockersClientKeepsTheSetting() throws Exception {
    retain(3);
    update(ClusterSpec.newBuilder(), true);
    assertThat(ImageRetention.count(world.state())).isEqualTo(3);

    retain(0);
    assertThat(ImageRetention.count(world.state())).isZero();
  }

  @Test
  void aDeployerNeitherSeesNorTakesTheTagsOfAnotherStack() throws Exception {
    assign("shop");
    assign("bank");
    commit(deployer("bank"), true, 1, "bank-web:1");
    commit(SHOP, true, 1, "shop-web:1");
    denied(() -> commit(SHOP, true, 1, "bank-web:1"));
    denied(() -> commit(SHOP, false, 1, "bank-web:1"));
    denied(() -> commit(SHOP, true, 2, "bank-web:1"));
    denied(() -> commit(SHOP, true, 1, "bank-web:2"));
    var seen = ReadScope.of(SHOP, world.state()).redacted(images().getFirst());
    assertThat(ImageTags.all(seen)).containsExactly(WEB + ":1");
  }

  @Test
  void aShareGivesNoSayInWhichTagsStay() throws Exception {
    assign("shop");
    assign("bank");
    commit(deployer("bank"), true, 1, "bank-web:1", "bank-web:stable");
    var reader = SHOP.toBuilder();
    reader.addSharesBuilder().setKind(ShareKind.SHARE_KIND_IMAGE).setName("bank-web");
    denied(() -> commit(reader.build(), true, 1, "bank-web:stable"));
    denied(() -> commit(reader.build(), false, 1, "bank-web:stable"));
    commit(reader.build(), true, 1, "shop-web:1");
    commit(reader.build(), true, 1, "shop-web:1");
  }

  /// Stores the images of past deployments, which both nodes hold.
  private void history(int images, int tagsEach) {
    var changes = new ArrayList<Change>();
    for (var number = 1; number <= images; number++) {
      var image = image(number);
      for (var node : List.of("a", "b")) {
        image.addHoldersBuilder().setNodeId(node).setState(HolderState.HOLDER_STATE_COMPLETE);
      }
      for (var push = (number - 1) * tagsEach + 1; push <= number * tagsEach; push++) {
        ImageTags.add(image, commitTag(push), push);
      }
      changes.add(ChangeSets.create(Kinds.IMAGE, image.build()));
    }
    changes.forEach(world::change);
    world.settle();
  }

  @Test
  void anImageTakesTwoYearsOfTagsAndTheAlertsAdviceRemovesThem() throws Exception {
    history(1, TWO_YEARS);
    deploy(build(1, commitTag(TWO_YEARS + 1)));
    assertThat(problems())
        .singleElement()
        .extracting(Problem::getText)
        .asString()
        .contains("has 14601 tags", "fail at about 20000", "--image-retention 10");
    retain(ImageRetention.ADVISED);
    assertThat(tags()).hasSize(ImageRetention.ADVISED + 1);
    assertThat(problems()).isEmpty();
  }

  @Test
  void atTheLimitOfTagsTheErrorNamesRetention() throws Exception {
    history(1, 20_000);
    assertThatThrownBy(() -> build(1, commitTag(0)))
        .hasMessageContainingAll("can have 20000 tags", "--image-retention 10");
    deploy(build(1, commitTag(1)));
  }

  @Test
  @Tag("slow")
  void theAlertComesAfterMoreThanTwoYearsOfImagesAndItsAdviceRemovesThem() throws Exception {
    var half = StateLimits.IMAGES / 2;
    assertThat(half).isGreaterThan(TWO_YEARS);
    history(StateLimits.OBJECTS, 1);
    // Each new tag is compared with all others, so the rest have none.
    for (var number = StateLimits.OBJECTS + 1; number < half; number++) {
      world.change(ChangeSets.create(Kinds.IMAGE, image(number).build()));
    }
    assertThat(problems()).isEmpty();
    deploy(build(half, commitTag(half)));
    assertThat(problems())
        .singleElement()
        .extracting(Problem::getText)
        .asString()
        .contains("16384 images", "--image-retention 10", "prune --cluster --all");
    retain(ImageRetention.ADVISED);
    world.pass(StoredImages.GRACE);
    assertThat(images()).hasSize(ImageRetention.ADVISED + 1);
    assertThat(problems()).isEmpty();
  }

  @Test
  void theAlertComesWhenOldBuildsUseAsMuchOfADiskAsIsLeft() throws Exception {
    history(ImageRetention.ADVISED + 20, 1);
    room("a", 201);
    room("b", 200);
    assertThat(problems())
        .singleElement()
        .extracting(Problem::getText)
        .asString()
        .contains("200 MiB on node b", "--image-retention 10");
    retain(ImageRetention.ADVISED);
    assertThat(problems()).isEmpty();
  }

  private void reportDisks(String... images) {
    var description =
        Objects.requireNonNull(world.state().node("a")).getDescription().toBuilder()
            .clearKeptDisks();
    for (var image : images) {
      description.addKeptDisksBuilder().setVolume("erp").setImage(image);
    }
    world.node("a", node -> node.setDescription(description));
    world.pass(MOMENT);
  }

  @Test
  void aPruneKeepsTheBaseOfALostDiskWhileThereMayBeBackups() throws Exception {
    reportDisks(commit(ADMIN, false, 1, "erp:1"));
    commit(ADMIN, false, 2, "unused:1");
    reportDisks();
    var prune = new ImageAdmission.Prune(List.of(digest(1), digest(2)));
    assertThat(prune.decide(world.state()).changes()).hasSize(2);

    var repository = Repository.newBuilder().setId("nas");
    repository.getSpecBuilder().setName("nas");
    world.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
    ask(ADMIN, prune);
    assertThat(tags()).containsExactly("erp:1");

    ask(
        ADMIN,
        new ImageAdmission.Remove(ImageRef.newBuilder().setRef("erp:1").setForce(true).build()));
    assertThat(images()).isEmpty();
  }

  private void room(String name, long mebibytes) {
    var description = Objects.requireNonNull(world.state().node(name)).getDescription();
    world.node(
        name, node -> node.setDescription(description.toBuilder().setVolumeRoom(mebibytes << 20)));
  }
}
