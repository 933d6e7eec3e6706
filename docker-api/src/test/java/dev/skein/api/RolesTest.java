package dev.skein.api;

import static dev.skein.api.TwoStacks.SECRET;
import static dev.skein.api.TwoStacks.VALUE;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Calls every operation with a token of every role, on the user's stack `shop` and on the foreign
/// stack `treasury`. A new operation fails this test until it is in one of the three tables.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("slow")
class RolesTest {
  /// The operations that others than admins may call, in the order of their calls.
  ///
  /// Each line has an action, the statuses of the four [Role]s, the values of the path's parameters
  /// with a query, and a body. `a/b` is the status for `shop`, and then for `treasury`. `$S` stands
  /// for the stack; see [#filled] for the other placeholders. The cluster has no node to run
  /// anything, so a login or a command fails after it has passed all checks.
  private static final String EXPECTED =
      """
      system.ping         | 200 200     200     200
      system.version      | 200 200     200     200
      system.live         | 200 200     200     200
      system.ready        | 200 200     200     200
      system.openapi      | 200 200     200     200
      system.info         | 200 200     200     200
      system.whoami       | 200 200     200     200
      system.metrics      | 200 403     403     200
      system.events       | 200 200     200     200 | ?since=1&until=$NOW
      plugin.list         | 200 200     200     200
      plugin.inspect      | 404 404     404     404 | any
      node.list           | 200 200     200     200
      node.inspect        | 200 200     200     200 | m1
      node.stats          | 200 200     200     200 | m1
      swarm.stats         | 200 200     200     200
      swarm.usage         | 200 200     200     200
      swarm.usage         | 200 200     200     200 | ?node=m1
      swarm.usage         | 200 200/404 200/404 200 | ?stack=$S
      swarm.usage         | 200 200/404 200/404 200 | ?service=$S_web
      capacity.report     | 200 403     403     200
      capacity.report     | 200 403     403     200 | ?service=$S_web
      capacity.plan       | 200 403     403     200
      problem.list        | 200 200     200     200
      route.list          | 200 200     200     200
      route.public        | 200 200     200     200
      route.ca            | 200 200     200     200
      route.logs          | 403 403     200/404 200 | ?route=$S.example.com
      route.renew         | 403 403     403     404 | | {"Host": "any.example.com"}
      exception.list      | 403 403     403     200
      exception.settle    | 403 403     403     200 | | {"Close": true}
      service.list        | 200 200     200     200 | ?status=1
      service.list        | 400 400     200     200 | ?filters=%7B%22label%22:%5B%22auth=a%22%5D%7D
      service.inspect     | 200 200/404 200/404 200 | $S_web?insertDefaults=1
      service.explain     | 200 200/404 200/404 200 | $S_web
      service.convergence | 200 200/404 200/404 200 | $S_web
      service.stats       | 200 200/404 200/404 200 | $S_web
      service.logs        | 403 403     200/404 200 | $S_web?stdout=1
      log.search          | 403 403     200/404 200 | ?stdout=1&sources=$S_web
      task.list           | 200 200     200     200
      task.list           | 200 200/404 200/404 200 | ?filters=%7B%22service%22:%5B%22$S_web%22%5D%7D
      task.inspect        | 200 200/404 200/404 200 | $TASK
      task.logs           | 403 403     200/404 200 | $TASK?stdout=1
      network.list        | 200 200     200     200
      network.inspect     | 200 200/404 200/404 200 | $S_net
      network.inspect     | 200 404     200     200 | proxy?verbose=1
      config.list         | 200 200     200     200
      config.inspect      | 200 200/404 200/404 200 | $S_conf
      secret.list         | 200 200     200     200
      secret.inspect      | 200 200/404 200/404 200 | $S_key
      image.list          | 200 200     200     503
      image.stored        | 200 200     200     200
      image.stored        | 200 200     200     200 | ?name=$S-web:1
      image.outdated      | 200 200     200     200
      volume.list-cluster | 200 403     200     200
      repository.list     | 200 200     200     200
      repository.inspect  | 404 404     404     404 | any
      volume-checkpoint.list | 200 403  403     200
      volume-job.list     | 200 403     200     200
      volume-job.inspect  | 404 403     404     404 | any
      volume-job.cancel   | 403 403     404     404 | any
      volume.snapshots    | 403 403     400     400
      volume.backup       | 403 403     400/403 400 | $S_data | {}
      volume.restore      | 403 403     400     400 | | {}
      volume.rename       | 403 403     400/403 400 | $S_data | {"NewName": "$S_data"}
      stack.list          | 200 200     200     200
      stack.status        | 200 200/404 200/404 200 | $S
      stack.history       | 200 200/404 200/404 200 | $S
      stack.diff          | 200 200/404 200/404 200 | $S
      stack.weak-points   | 200 200/404 200/404 200 | $S
      view.overview       | 200 200     200     200
      view.stacks         | 200 200     200     200
      view.stack          | 200 200/404 200/404 200 | $S
      view.revision       | 200 200/404 200/404 200 | $S 1
      view.revision       | 200 200/404 200/404 200 | $S 2
      view.services       | 200 200     200     200
      view.services       | 200 200     200     200 | ?stack=$S
      view.services       | 200 200     200     200 | ?search=$S
      view.service        | 200 200/404 200/404 200 | $S_web
      view.tasks          | 200 200     200     200 | ?all=1
      view.tasks          | 200 200     200     200 | ?all=1&stack=$S
      view.tasks          | 200 200/404 200/404 200 | ?all=1&service=$S_web
      view.nodes          | 200 200     200     200
      view.node           | 200 200     200     200 | m1
      view.resources      | 200 200     200     200 | networks
      view.resources      | 200 200     200     200 | volumes
      view.resources      | 200 200     200     200 | configs
      view.resources      | 200 200     200     200 | secrets
      dashboard.link      | 200 200     200     200
      dashboard.link      | 403 403     403     200 | ?user=grace
      login.code          | 400 400     400     400 | | {"Challenge": "short"}
      login.redeem        | 401 401     401     401 | | {"Verifier": "v"}
      login.end           | 400 400     400     400
      auth                | 403 403     503     503 | | {"serveraddress": "registry.invalid"}
      image.resolve       | 403 403     200/404 200 | $S-web:1
      blob.missing        | 403 403     200     200 | | {"Digests": ["$IMAGE"]}
      blob.upload         | 403 403     201     201 | $BLOB | blob
      image.commit        | 403 403     200/403 200 | | {"Digest": "$OURS", "Tags": ["$S-web:2"]}
      image.commit        | 403 403     200/403 200 | | {"Digest": "$IMAGE", "Tags": ["shop-web:3"]}
      service.exec        | 403 403     201     201 | $S_web | {"Cmd": ["sh"]}
      container.inspect   | 403 403     200/404 404 | $TASK
      copy.create         | 403 403     201/404 201 | | {"Task": "$S_web", "Path": "/"}
      copy.create         | 403 403     201/403 201 | | {"Volume": "$S_data", "Path": "/"}
      copy.create         | 403 403     400/404 400 | | {"Task": "$S_web", "Export": {"Replica": "$S_web"}}
      copy.create         | 403 403     403     404 | | {"Volume": "$S_web.1.anonymous-0123456789ab", "Path": "/"}
      container.exec      | 403 403     201     404 | $TASK | {"Cmd": ["sh"]}
      exec.start          | 403 403     400/404 400 | $EXEC | {"Detach": true}
      exec.inspect        | 403 403     200/404 200 | $SHOP_EXEC
      exec.start          | 403 403     400/404 400 | $SHOP_EXEC | {"Detach": true}
      exec.resize         | 403 403     404     404 | $SHOP_EXEC?h=1&w=1
      network.create      | 403 403     201/403 201 | | {$NAMED, "Driver": "overlay"}
      config.create       | 403 403     201/403 201 | | {$NAMED, "Data": "YQ=="}
      secret.create       | 403 403     201/403 201 | | {$NAMED, "Data": "YQ=="}
      service.create      | 403 403     201/403 201 | | {$NAMED, "TaskTemplate": {"ContainerSpec": {"Image": "a"}}}
      config.update       | 403 403     200/404 200 | $S_conf?version=$CONFIG_VERSION | $CONFIG
      secret.update       | 403 403     200/404 200 | $S_key?version=$SECRET_VERSION | $SECRET
      service.preview     | 403 403     200/404 200 | $S_web | $SPEC
      service.update      | 403 403     200/404 200 | $S_web?version=$SERVICE_VERSION | $SPEC
      service.change      | 403 403     200/404 200 | $S_web | {"Replicas": 1}
      service.edit        | 403 403     200/404 200 | $S_web | {}
      secret.edit         | 403 403     400/404 400 | $S_key | {}
      service.promote     | 403 403     400/404 400 | $S_web?version=$SERVICE_VERSION
      service.abandon     | 403 403     400/404 400 | $S_web?slot=1
      service.stop        | 403 403     200/404 200 | $S_web | {}
      service.start       | 403 403     200/404 200 | $S_web | {}
      stack.stop          | 403 403     200/404 200 | $S | {}
      stack.start         | 403 403     200/404 200 | $S | {}
      run.renew           | 403 403     404     404 | $S_web
      run.attach          | 403 403     201     201 | $S_web
      stack.compose       | 403 403     200/403 200 | $S | {"File": $PASTED}
      stack.pasted        | 403 403     200/404 200 | $S
      stack.deploy        | 403 403     200/403 200 | $S | $FILE
      stack.binds         | 403 403     200/403 200 | $S | {}
      stack.rollback      | 403 403     200/404 200 | $S | {"Revision": 1}
      service.remove      | 403 403     200/404 200 | $S_web
      network.remove      | 403 403     204/404 204 | $S_net
      network.remove      | 403 403     403     204 | proxy
      config.remove       | 403 403     204/404 204 | $S_conf
      secret.remove       | 403 403     204/404 204 | $S_key
      stack.run           | 403 403     200/403 200 | $S | {"Service": "$S_job", "Project": {"Content": {"Services": [{"Spec": {"Name": "$S_job", "TaskTemplate": {"ContainerSpec": {"Image": "a"}}}}]}}}
      stack.remove        | 403 403     200/404 200 | $S
      """;

  /// All others get 403, whatever they name.
  private static final String FOR_ADMINS =
      """
      audit.list build.prune capacity.consolidate container.archive container.attach
      container.copy-out container.create
      container.kill container.list container.logs container.prune
      container.remove container.rename container.resize container.restart container.start
      container.stats container.stop container.top container.update container.wait image.collect
      image.create image.inspect image.load image.prune image.remove image.save image.save-one
      image.tag lab.exercise.hint lab.exercise.start lab.exercise.submit lab.inspect lab.node.kill
      lab.node.start lab.pulse network.connect network.disconnect network.doctor network.prune
      node.change node.lead node.preview node.reboot node.remove node.update service.rebalance support-bundle.inspect
      swarm.backup swarm.backup.inspect swarm.consolidate swarm.init swarm.inspect swarm.join
      swarm.leave swarm.rebalance swarm.rebalance.stop swarm.rejoin swarm.restore swarm.state
      swarm.unlock swarm.unlockkey swarm.update swarm.upgrade swarm.upgrade.package system.daemon
      system.df system.doctor token.create token.list token.remove user.create user.inspect
      user.list user.remove user.update view.drain view.last-known volume.create volume.inspect volume.list volume.users
      volume.prune volume.remove volume.move volume.discard volume.recover
      volume.inspect-cluster volume.remove-cluster
      volume.checkpoint volume.revert volume.failover volume.forget repository.check
      repository.create repository.update repository.remove
      channel.list channel.create channel.remove alert.test alert.mutes alert.mute alert.unmute
      task.migrate swarm.backup.repository swarm.recover token.confirm
      """;

  /// Everybody gets 501.
  private static final String UNSUPPORTED =
      """
      build build.cancel build.grpc build.session checkpoint.create checkpoint.list
      checkpoint.remove commit container.attach.ws container.diff container.export container.pause
      container.unpause image image.export plugin.change plugin.read plugin.remove volume.update
      """;

  /// In the order of the table's columns.
  enum Role {
    VIEWER("\"Role\": \"viewer\""),
    VIEWER_OF_SHOP("\"Role\": \"viewer\", \"Stacks\": [\"shop\"]"),
    DEPLOYER_OF_SHOP(
        """
        "Role": "deployer", "Stacks": ["shop"], "Shares": [{"Kind": "network", "Name": "proxy"}]
        """),
    ADMIN("\"Role\": \"admin\"");

    private final String rights;

    Role(String rights) {
      this.rights = rights;
    }

    boolean seesValues() {
      return this == DEPLOYER_OF_SHOP || this == ADMIN;
    }

    boolean seesTreasury() {
      return this == VIEWER || this == ADMIN;
    }
  }

  private record Row(String action, String statuses, String target, String body) {
    static Row of(String line) {
      var cells = Stream.of((line + "||").split("\\|", -1)).map(String::strip).toList();
      return new Row(cells.get(0), cells.get(1), cells.get(2), cells.get(3));
    }

    ApiDocument.Entry operation() {
      return ApiDocument.OPERATIONS.stream()
          .filter(each -> each.action().equals(action))
          .findAny()
          .orElseThrow();
    }

    boolean namesStack() {
      var isUsed = target.startsWith("?") || operation().path().contains("{");
      return body.contains("$") || (isUsed && target.contains("$"));
    }

    int status(Role role, String stack) {
      var both =
          List.of(statuses.split(" +", -1)[List.of(Role.values()).indexOf(role)].split("/", -1));
      return Integer.parseInt(stack.equals("shop") ? both.getFirst() : both.getLast());
    }
  }

  @TempDir private Path directory;
  private final SoftAssertions softly = new SoftAssertions();
  private final StringBuilder everything = new StringBuilder();
  private final List<String> hidden = new ArrayList<>();
  private TwoStacks cluster;
  private String token;

  private static Stream<Row> rows() {
    return Stream.of(
            EXPECTED.lines().map(Row::of),
            words(UNSUPPORTED).map(action -> new Row(action, "501 501 501 501", "$S_web", "")),
            words(FOR_ADMINS).map(action -> new Row(action, "403 403 403 0", "$S_web", "")))
        .flatMap(each -> each);
  }

  private static Stream<String> words(String text) {
    return Stream.of(text.strip().split("\\s+"));
  }

  @Test
  void everyOperationHasAnExpectation() {
    assertThat(ApiDocument.OPERATIONS)
        .map(ApiDocument.Entry::action)
        .hasSameElementsAs(rows().map(Row::action).toList());
  }

  @ParameterizedTest
  @EnumSource
  void aRoleGetsWhatItMayAndNothingElse(Role role) throws Exception {
    try (var started = new TwoStacks(directory)) {
      cluster = started;
      token = cluster.user("ada", role.rights);
      hidden.add(cluster.user("grace", Role.ADMIN.rights));
      hide(role);
      for (var row : rows().toList()) {
        check(role, row, "treasury");
        if (row.namesStack()) {
          check(role, row, "shop");
        }
      }
    }
    // The markers are where they should be, so their absence means something.
    softly.assertThat(everything.indexOf("shop_web")).isPositive();
    softly
        .assertThat(everything.indexOf("PASSWORD=" + (role.seesValues() ? VALUE : "<hidden>")))
        .isPositive();
    softly.assertThat(everything.indexOf("health check failed")).isPositive();
    softly.assertThat(everything.indexOf("\"state.new\":\"failed\"")).isPositive();
    softly.assertAll();
  }

  private void hide(Role role) {
    hidden.addAll(List.of(SECRET, TwoStacks.base64(SECRET.substring(0, 12)), token, "PRIVATE KEY"));
    if (role != Role.ADMIN) {
      hidden.add("SWMTKN");
    }
    if (!role.seesValues()) {
      hidden.addAll(List.of(VALUE, TwoStacks.base64(VALUE)));
    }
    if (!role.seesTreasury()) {
      hidden.add("treasury");
      hidden.addAll(cluster.ids("treasury"));
    }
  }

  /// A status of 0 stands for any but a refusal.
  private void check(Role role, Row row, String stack) throws IOException {
    var operation = row.operation();
    var target = filled(row.target, stack).split("\\?", 2);
    var parameters = List.of(target[0].split(" ", -1));
    var path = operation.path().replaceFirst("\\{\\w+}", parameters.getFirst());
    var uri =
        path.replaceAll("\\{\\w+}", parameters.getLast())
            + (target.length > 1 ? "?" + target[1] : "");
    var body = filled(row.body, stack);
    var index = cluster.store.state().index();

    var answer = cluster.call(token, operation.method(), uri, body);

    var what = "%s of %s, %s: %.300s".formatted(row.action, stack, uri, answer.body());
    var status = row.status(role, stack);
    if (status == 0) {
      softly.assertThat(answer.status()).as(what).isNotIn(401, 403);
    } else {
      softly.assertThat(answer.status()).as(what).isEqualTo(status);
    }
    if (answer.status() >= 400 || (!role.seesValues() && !row.action.equals("dashboard.link"))) {
      softly.assertThat(cluster.store.state().index()).as("changed by " + what).isEqualTo(index);
    }
    // A refusal may repeat the name that was asked for, also that of an exec's service.
    var asked =
        answer.status() >= 400 || row.action.equals("blob.missing")
            ? uri
                + body.replace(VALUE, "").replace(SECRET, "")
                + (row.target.equals("$EXEC") ? stack : "")
            : "";
    var leaks =
        hidden.stream().filter(each -> answer.body().contains(each) && !asked.contains(each));
    softly.assertThat(leaks.toList()).as("shown by " + what).isEmpty();
    everything.append(answer.body());
  }

  private String filled(String text, String stack) throws IOException {
    var filled = new StringBuilder();
    var placeholder = Pattern.compile("\\$([A-Z]+(_[A-Z]+)?)").matcher(text);
    while (placeholder.find()) {
      var value = value(placeholder.group(1), stack);
      placeholder.appendReplacement(filled, Matcher.quoteReplacement(value));
    }
    return placeholder.appendTail(filled).toString();
  }

  private String value(String placeholder, String stack) throws IOException {
    var labels = "\"Labels\": {\"com.docker.stack.namespace\": \"%s\"}".formatted(stack);
    return switch (placeholder) {
      case "S" -> stack;
      case "NOW" -> BigDecimal.valueOf(Instant.now().toEpochMilli(), 3).toPlainString();
      case "NAMED" -> "\"Name\": \"%s_new\", %s".formatted(stack, labels);
      case "TASK" -> cluster.tasks(stack).getFirst().getId();
      case "IMAGE" -> cluster.ids(stack).getLast();
      case "OURS" -> cluster.ids("shop").getLast();
      case "BLOB" -> TwoStacks.digest("blob");
      case "SPEC" -> spec("/services/" + stack + "_web");
      case "CONFIG" -> spec("/configs/" + stack + "_conf");
      case "SECRET" -> spec("/secrets/" + stack + "_key");
      case "SERVICE_VERSION" -> version("/services/" + stack + "_web");
      case "CONFIG_VERSION" -> version("/configs/" + stack + "_conf");
      case "SECRET_VERSION" -> version("/secrets/" + stack + "_key");
      case "FILE" -> TwoStacks.file(stack, "third");
      case "PASTED" -> new JsonPrimitive(TwoStacks.file(stack, "third")).toString();
      case "EXEC" -> exec(stack, true);
      // In place of the foreign stack, it has a foreign creator.
      case "SHOP_EXEC" -> exec("shop", stack.equals("shop"));
      default -> throw new AssertionError(placeholder);
    };
  }

  private JsonObject inspect(String path) throws IOException {
    return cluster.ok("GET", path, "").json().getAsJsonObject();
  }

  private String spec(String path) throws IOException {
    return inspect(path).get("Spec").toString();
  }

  private String version(String path) throws IOException {
    return inspect(path).getAsJsonObject("Version").get("Index").getAsString();
  }

  /// The id of a new exec: the user's own if asked and allowed, and otherwise an admin's.
  private String exec(String stack, boolean isOwn) throws IOException {
    var uri = "/skein/v1/services/" + stack + "_web/exec";
    var body = "{\"Cmd\": [\"sh\"]}";
    var created = isOwn ? cluster.call(token, "POST", uri, body) : null;
    if (created == null || created.status() == 403) {
      created = cluster.ok("POST", uri, body);
    }
    return created.json().getAsJsonObject().get("Id").getAsString();
  }
}
