package dev.skein.cli.command.stack;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.api.backend.ComposeReader;
import dev.skein.proto.v1.ComposeResult;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.PastedCompose;
import dev.skein.proto.v1.PastedText;
import dev.skein.proto.v1.StoredImage;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PastedSecretsTest {
  private static final String HIDDEN = "\"${SKEIN_HIDDEN?}\"";
  private static final String VARIABLES = "TAG=1\nPW=marker\nURL=db://${PW}@db${TAG}\n";
  private static final String FILE =
      """
      secrets: {pw: {environment: PW}, url: {environment: URL}}
      services:
        web:
          image: web:${TAG}
          secrets: [pw, url]
      """;

  private final PastedProject reader = new PastedProject();
  private final List<Config> secrets = new ArrayList<>();
  private final ComposeResult.Builder result = ComposeResult.newBuilder();
  private PastedText saved = PastedText.getDefaultInstance();

  private ComposeReader.Target target() {
    return new ComposeReader.Target(
        "shop",
        List.of(),
        saved,
        secrets,
        _ -> false,
        _ -> StoredImage::getDefaultInstance,
        List.of(),
        Instant.EPOCH);
  }

  private DeployStackRequest read(String file, String variables) {
    var pasted = PastedCompose.newBuilder().setFile(file).setVariables(variables).build();
    var request = reader.read(pasted, target(), result.clear());
    assertThat(result.toString()).doesNotContain("marker");
    return request;
  }

  /// Returns the data of the secrets.
  private List<String> deploy(String file, String variables) {
    var request = read(file, variables);
    assertThat(result.getErrorsList()).isEmpty();
    saved = request.getPasted();
    var specs = request.getContent().getSecretsList();
    specs.forEach(each -> store(each.getName(), each.getData().toStringUtf8()));
    return specs.stream().map(each -> each.getData().toStringUtf8()).toList();
  }

  private void store(String name, String data) {
    secrets.replaceAll(it ->
        it.getSpec().getName().equals(name) ? it.toBuilder().setSuperseded(true).build() : it);
    var spec = ConfigSpec.newBuilder().setName(name).setData(ByteString.copyFromUtf8(data));
    secrets.add(Config.newBuilder().setSpec(spec).build());
  }

  private String refusal(String file, String variables) {
    assertThat(read(file, variables).toString()).doesNotContain("marker");
    assertThat(result.getErrorsList()).isNotEmpty();
    return String.join("\n", result.getErrorsList());
  }

  private String reopened() {
    return reader.reopen(target()).getVariables();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "PW=marker # a comment",
        "export PW: 'marker\r\nTAG=marker'#comment",
        "PW=\"marker\\\"marker\"",
        "PW=marker\nPW=${PW}-marker",
        "PART=marker\nPW=${UNSET:-$PART}"
      })
  void aReopenedFileShowsNoSecretAndKeepsThemAll(String assignment) {
    var first = deploy(FILE, VARIABLES.replace("PW=marker", assignment));
    for (var round = 0; round < 2; round++) {
      assertThat(reopened()).startsWith("TAG=1\n").doesNotContain("marker", "db://");
      assertThat(deploy(FILE, reopened())).isEqualTo(first);
    }
  }

  @Test
  void aGeneratedSecretNeedsNoValueEvenBesideAHiddenVariable() {
    var file = FILE.replace("{environment: PW}", "{environment: PW, x-skein: {generate: true}}");
    deploy(file, "TAG=1\nPW=marker\nURL=url\n");
    store("shop_pw", "from the leader");

    var secret = read(file, reopened()).getContent().getSecrets(0);

    assertThat(result.getWarningsList()).isEmpty();
    assertThat(secret.getGenerate()).isTrue();
    assertThat(secret.getData()).isEmpty();
  }

  @Test
  void aNewValueReachesTheHiddenVariablesThatUseIt() {
    deploy(FILE, VARIABLES);
    assertThat(deploy(FILE, reopened().replace("PW=" + HIDDEN, "PW=x")))
        .containsExactly("x", "db://x@db1");
    assertThat(reopened()).isEqualTo("TAG=1\nPW=%1$s\nURL=%1$s\n".formatted(HIDDEN));
    assertThat(deploy(FILE, reopened().replace("TAG=1", "TAG=2")))
        .containsExactly("x", "db://x@db2");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "environment: [PW]",
        "env_file: .env",
        "command: [echo, $URL]",
        "ports: [$PW]",
        "configs: [c]\nconfigs: {c: {environment: PW}}"
      })
  void aHiddenValueReachesNoPreviewAndNoError(String use) {
    deploy(FILE, VARIABLES);
    assertThat(refusal(FILE + "    " + use, reopened())).containsAnyOf("is hidden", "is invalid");
  }

  @Test
  void aVariableThatTheServiceShowsAnywayStaysVisible() {
    var file = FILE + "    environment: [PW]";
    var first = deploy(file, VARIABLES);
    assertThat(reopened()).contains("PW=marker", "URL=" + HIDDEN);
    assertThat(deploy(file, reopened())).isEqualTo(first);
  }

  @Test
  void theValuesOfUnusedAndRemovedSecretsStayHidden() {
    deploy(FILE.replace("[pw, url]", "[]"), VARIABLES);
    assertThat(reopened()).doesNotContain("marker");
    assertThat(deploy(FILE, reopened())).contains("marker");

    var without = "services: {web: {image: web}}";
    deploy(without, reopened());
    assertThat(result.getWarningsList()).anyMatch(it -> it.contains("no longer saved"));
    assertThat(saved.getVariables()).doesNotContain("marker");

    // An earlier release saved the variables whole, and an old revision has the secret.
    saved = PastedText.newBuilder().setFile(without).setVariables(VARIABLES).build();
    assertThat(reopened()).doesNotContain("marker");
    saved = saved.toBuilder().setFile("no longer: valid").build();
    assertThat(reopened()).doesNotContain("marker");
  }

  @Test
  void aPlaceholderUndoesNoRotationOrRemoval() {
    deploy(FILE, VARIABLES);
    store("shop_pw", "rotated");
    assertThat(deploy(FILE, reopened())).containsExactly("rotated", "db://marker@db1");
    assertThat(result.getWarningsList()).anyMatch(it -> it.contains("keeps its current value"));
    assertThat(refusal(FILE.replace("pw", "copy"), reopened())).contains("changed or removed");
    secrets.clear();
    assertThat(refusal(FILE, reopened())).contains("changed or removed");
  }

  @Test
  void noSecretGetsAPlaceholderOrABlank() throws IOException {
    deploy(FILE, VARIABLES);
    var shown = reopened();
    assertThat(refusal(FILE.replace("[pw, url]", "[url]"), shown.replace("PW=" + HIDDEN, "")))
        .contains("its hidden value uses PW");
    assertThat(refusal(FILE, shown.replace("PW=", "PW=x"))).contains("SKEIN_HIDDEN is not set");
    assertThat(refusal(FILE, shown.replace(HIDDEN, HIDDEN + "x"))).contains("enter them again");
    // The CLI and older managers read the text as it is.
    assertThat(
            PastedSource.of(target(), reader.reopen(target())).convert(PastedSource.diagnostics()))
        .isNull();
    saved = PastedText.getDefaultInstance();
    assertThat(refusal(FILE, shown)).contains("no such hidden value");
  }
}
