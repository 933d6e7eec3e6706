package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.stretch;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ApiVersion;
import dev.skein.api.http.Request;
import dev.skein.api.json.ProtoJson;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.ContainerConfig;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;

class ProtoJsonPropertyTest extends ParserProperties {
  /// Together these messages have every type of field that the API reads.
  private static final List<Message> PROTOTYPES =
      List.of(
          ServiceSpec.getDefaultInstance(),
          ClusterSpec.getDefaultInstance(),
          ConfigSpec.getDefaultInstance(),
          ContainerConfig.getDefaultInstance(),
          NetworkSpec.getDefaultInstance(),
          Node.getDefaultInstance());

  @Override
  Arbitrary<String> wellFormed() {
    return message().map(message -> ProtoJson.toJson(message).toString());
  }

  @Override
  boolean check(String input) {
    var request =
        new Request(
            "POST",
            ApiVersion.MAX,
            false,
            "",
            "",
            Map.of(),
            Map.of(),
            "",
            ByteString.copyFromUtf8(input));
    return Bounded.parse(request::json, ApiException.class)
        .filter(json -> PROTOTYPES.stream().filter(each -> check(json, each)).count() > 0)
        .isPresent();
  }

  private boolean check(JsonObject json, Message prototype) {
    var strict = read(json, prototype, false);
    var lenient = read(json, prototype, true);
    if (strict.isPresent()) {
      assertThat(lenient).isEqualTo(strict);
    }
    lenient.ifPresent(this::aPrintedMessageIsReadBack);
    return strict.isPresent();
  }

  @Property
  void aPrintedMessageIsReadBack(@ForAll("message") Message message) {
    assertThat(read(ProtoJson.toJson(message), message, false)).contains(message);
  }

  @Provide
  Arbitrary<Message> message() {
    return Arbitraries.of(PROTOTYPES)
        .flatMap(each -> Arbitraries.randomValue(random -> new RandomMessages(random).like(each)));
  }

  @Property
  void deepNestingIsRefused(@ForAll boolean inLists) {
    var value = inLists ? stretch("[") + stretch("]") : stretch("{\"a\":");
    assertThat(check("{\"Unknown\":" + value + "}")).isFalse();
  }

  @Example
  void longNamesOfLettersThatGrowInLowerCaseAreRefusedWithinTheBound() {
    assertThat(check("{\"" + stretch("İ") + "\":1}")).isFalse();
    assertThat(check("{\"EndpointSpec\":{\"Mode\":\"" + stretch("İ") + "\"}}")).isFalse();
  }

  private static Optional<Message> read(JsonObject json, Message prototype, boolean lenient) {
    return Bounded.parse(() -> ProtoJson.fromJson(json, prototype, lenient), ApiException.class);
  }
}
