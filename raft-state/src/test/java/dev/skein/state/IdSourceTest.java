package dev.skein.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.math.BigInteger;
import java.util.Random;
import org.junit.jupiter.api.Test;

class IdSourceTest {
  @Test
  void anIdIsItsRandomBitsInBase36() {
    var ids = new IdSource(new Random(1));
    var same = new Random(1);
    var bytes = new byte[16];
    for (var i = 0; i < 1_000; i++) {
      same.nextBytes(bytes);
      var id = ids.next();
      assertThat(id).matches("[0-9a-z]{25}");
      assertThat(new BigInteger(id, 36)).isEqualTo(new BigInteger(1, bytes));
    }
  }
}
