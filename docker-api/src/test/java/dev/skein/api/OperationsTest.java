package dev.skein.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import com.networknt.schema.InputFormat;
import com.networknt.schema.SchemaLocation;
import com.networknt.schema.SpecificationVersion;
import dev.skein.api.operation.AccessLevel;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.Quirk;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.UserRole;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// What follows from the table of operations: access, the audit log and the OpenAPI document.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class OperationsTest {
  private static final String SPEC =
      """
      {"Name":"%s","TaskTemplate":{"ContainerSpec":{"Image":"a","Env":["PASSWORD=hunter2"]}}}
      """;

  private ApiFixture api;
  private HttpClientSocket client;

  @BeforeEach
  void start() throws Exception {
    api = ApiFixture.manager();
    client = api.connect();
  }

  @AfterEach
  void stop() throws Exception {
    client.close();
    api.close();
  }

  /// With options that end every stream.
  private HttpClientSocket.Answer call(ApiDocument.Entry operation) throws IOException {
    return client.request(operation.method(), operation.pathWith("web") + "?until=1", "");
  }

  @ParameterizedTest
  @CsvSource({
    "USER_ROLE_UNSPECIFIED, open",
    "USER_ROLE_VIEWER, open view",
    "USER_ROLE_DEPLOYER, open view inspect deploy",
    "USER_ROLE_ADMIN, open view inspect deploy admin keys",
  })
  void aRoleMayCallWhatItHasAccessToAndEachDenialIsRecorded(UserRole role, String access)
      throws Exception {
    api.node.role = role;
    for (var operation : ApiDocument.OPERATIONS) {
      api.monitor.records.clear();
      var answer = call(operation);
      if (role == UserRole.USER_ROLE_DEPLOYER && operation.action().equals("system.metrics")) {
        assertThat(answer.status()).isEqualTo(403);
      } else if (List.of(access.split(" ")).contains(operation.access())) {
        assertThat(answer.status()).as(operation.action()).isNotEqualTo(403);
        assertThat(answer.body()).as(operation.action()).doesNotContain("internal error");
      } else {
        assertThat(answer.status()).as(operation.action()).isEqualTo(403);
        assertThat(answer.message()).startsWith("permission denied: this needs the role ");
        assertThat(api.monitor.records)
            .map(record -> record.getAction() + " " + record.getReason())
            .containsExactly(operation.action() + " denied");
      }
    }
  }

  @Test
  void aViewerChangesNothingAndSeesNoToken() throws Exception {
    client.request("POST", "/services/create", SPEC.formatted("web"));
    assertThat(client.get("/swarm").body()).contains("SWMTKN");

    api.node.role = UserRole.USER_ROLE_VIEWER;
    for (var operation : ApiDocument.OPERATIONS) {
      var answer = call(operation);
      assertThat(answer.body()).as(operation.action()).doesNotContain("SWMTKN");
      if (!operation.method().equals("GET")) {
        assertThat(answer.status()).as(operation.action()).isIn(403, 501);
      }
    }
    assertThat(client.get("/nodes").status()).isEqualTo(200);
    assertThat(api.control.services).hasSize(1);
  }

  @Test
  void theAuditLogHasItsReleasedActionsAndNoHarmlessRequest() throws Exception {
    for (var operation : ApiDocument.OPERATIONS) {
      call(operation);
    }
    var released =
        """
        auth build.prune commit config.create config.remove config.update container.archive
        container.attach container.create container.exec container.kill container.pause
        container.prune container.remove container.rename container.restart container.start
        container.stop container.unpause container.update exec.start image image.create image.prune
        image.remove network.connect network.create network.disconnect network.prune network.remove
        node.lead node.reboot node.remove node.update secret.create secret.remove secret.update service.create
        service.exec service.promote service.rebalance service.remove service.update
        support-bundle.inspect swarm.backup swarm.backup.inspect swarm.consolidate swarm.init
        swarm.inspect swarm.join swarm.leave swarm.rebalance swarm.rebalance.stop swarm.rejoin
        swarm.restore swarm.unlock swarm.unlockkey swarm.update swarm.upgrade swarm.upgrade.package
        volume.create volume.prune volume.remove
        """;
    assertThat(api.monitor.records)
        .map(AuditRecord::getAction)
        .contains(released.split("\\s"))
        .doesNotContain(
            "service.list", "container.wait", "container.resize", "exec.resize", "build");
  }

  @Test
  void aLeaderWithoutTheRpcIsNamedAsTheCause() throws Exception {
    var answer = client.request("POST", "/skein/v1/stacks/shop/deploy", "{}");
    assertThat(answer.status()).isEqualTo(501);
    assertThat(answer.message()).contains("the leader may run an older release", "swarm upgrade");
  }

  @Test
  void aRecordDescribesTheBodyAndNamesWhatWasCreated() throws Exception {
    var created = client.request("POST", "/services/create", SPEC.formatted(""));
    var id = created.json().getAsJsonObject().get("ID").getAsString();
    var exec = client.request("POST", "/skein/v1/services/web/exec", "{\"Cmd\":[\"sh\",\"-c\"]}");
    var start = "/exec/" + exec.json().getAsJsonObject().get("Id").getAsString() + "/start";
    client.request("POST", start, "{\"Detach\":true}");
    client.request("POST", "/skein/v1/repositories", "{\"Name\":\"nas\",\"URL\":\"s3:a:key@b\"}");

    assertThat(api.monitor.records.getFirst().getId()).isEqualTo(id);
    assertThat(api.monitor.records)
        .map(
            record -> record.getAction() + " " + record.getTarget() + " " + record.getDetailsList())
        .containsExactly(
            "service.create " + api.control.spec(id).getName() + " [Image=a]",
            "service.exec web [Program=sh]",
            "exec.start web [Program=sh]",
            "repository.create nas []");
  }

  @Test
  void anOperationOfSkeinsOwnCannotTellClientsApart() {
    var declared = Operation.operation("GET /skein/v1/things", "thing.list", AccessLevel.VIEW);
    assertThatThrownBy(() -> declared.forDocker(Quirk.KEEPS_OWN_FIELDS))
        .hasMessage("/skein/v1/things must treat all clients alike");
  }

  @Test
  void theDocumentHasValidSchemasUniqueNamesAndNoLooseReference() {
    var dialect = SchemaLocation.of(SpecificationVersion.DRAFT_2020_12.getDialectId());
    var metaSchema = ApiDocument.VALIDATOR.getSchema(dialect);
    var schemas = ApiDocument.JSON.getAsJsonObject("components").getAsJsonObject("schemas");
    for (var schema : schemas.entrySet()) {
      assertThat(schema.getKey()).matches("[\\w.]+");
      assertThat(metaSchema.validate(schema.getValue().toString(), InputFormat.JSON)).isEmpty();
    }
    var references =
        Pattern.compile("#/components/schemas/([^\"]*)").matcher(ApiDocument.JSON.toString());
    assertThat(references.results().map(each -> each.group(1))).hasSameElementsAs(schemas.keySet());
    assertThat(ApiDocument.OPERATIONS).map(ApiDocument.Entry::action).doesNotHaveDuplicates();
    // OpenAPI forbids paths that differ only in the names of their parameters.
    assertThat(ApiDocument.JSON.getAsJsonObject("paths").keySet())
        .map(path -> path.replaceAll("\\{\\w+}", "{}"))
        .doesNotHaveDuplicates();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          {"ID":"a","Spec":{"Role":"worker"}} | 0
          {"ID":1}                            | 1
          {"Spec":{"Role":"king"}}            | 1
          {"SpecIndex":1}                     | 1
          """)
  void theSchemasRefuseWrongTypesAndInternalFields(String node, int objections) {
    var schema = new JsonObject();
    schema.addProperty("$ref", "#/components/schemas/Node");
    assertThat(ApiDocument.objections(schema, node)).hasSize(objections);
  }

  @Test
  void theRecordOfARestoreNamesWhatItReplaces() throws Exception {
    client.request("POST", "/skein/v1/volumes/restore", "{\"Name\":\"data\",\"Overwrite\":true}");

    assertThat(api.monitor.records)
        .map(record -> record.getTarget() + " " + record.getDetailsList())
        .containsExactly("data [Overwrite=true]");
  }
}
