package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.word;
import static java.nio.charset.StandardCharsets.UTF_16;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.google.protobuf.ByteString;
import dev.skein.model.volume.RepositoryCheck;
import dev.skein.model.volume.RepositoryLocation;
import java.util.List;
import java.util.Map;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;

/// The URLs of repositories, and the keys for S3.
class RepositoryPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    var host = word("nas nas.example.com 10.0.0.1");
    var port = optional(":", number(1, 65_535));
    var end = any("\n", "\r\n", " # a comment\n\n");
    return any(
        word("/srv/restic /"),
        all("sftp:ann@", host, ":", word("repo /srv/repo")),
        all("sftp://ann@", any(host, "[::1]"), port, word("/repo //srv/repo")),
        all("s3:", optional(word("http:// https://")), host, port, word("/bucket /bucket/a/b")),
        all(
            optional("export "),
            "AWS_ACCESS_KEY_ID=a",
            end,
            "AWS_SECRET_ACCESS_KEY=",
            word("b+/= 'b' \"b\""),
            end));
  }

  @Override
  boolean check(String input) {
    var place =
        Bounded.parse(() -> RepositoryLocation.parse(input), IllegalArgumentException.class);
    if (place.orElse(null) instanceof RepositoryLocation.Sftp(var user, var host, var port)) {
      // They become arguments of ssh.
      assertThat(List.of(user, host)).allMatch(word -> word.matches("[\\w:.][\\w.:-]*"));
      assertThat(port).isBetween(1, 65_535);
    }
    var keys =
        Bounded.parse(
            () -> RepositoryCheck.s3Variables(ByteString.copyFromUtf8(input)),
            IllegalArgumentException.class);
    keys.ifPresent(each -> assertThat(each.keySet()).allMatch(name -> name.startsWith("AWS_")));
    return place.isPresent() || keys.isPresent();
  }

  @Example
  void keysAreReadAsPeopleSaveThem() {
    var text = "# mine\r\nexport AWS_ACCESS_KEY_ID=\"a b\"\r\n\tAWS_SECRET_ACCESS_KEY = c#d=\r\n";
    assertThat(RepositoryCheck.s3Variables(ByteString.copyFrom(text, UTF_16)))
        .isEqualTo(Map.of("AWS_ACCESS_KEY_ID", "a b", "AWS_SECRET_ACCESS_KEY", "c#d="));
  }

  @Example
  void anErrorQuotesNothing() {
    for (var text :
        List.of(
            "hunter2",
            "RESTIC_PASSWORD_COMMAND=hunter2",
            "AWS_SECRET_ACCESS_KEY=hunter2",
            "rclone:hunter2",
            "sftp://ann:hunter2@nas/repo",
            "sftp:ann@-hunter2:repo",
            "s3:https://a:hunter2@nas/bucket")) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> RepositoryCheck.s3Variables(ByteString.copyFromUtf8(text)))
          .withMessageNotContaining("hunter2");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> RepositoryLocation.parse(text))
          .withMessageNotContaining("hunter2");
    }
  }
}
