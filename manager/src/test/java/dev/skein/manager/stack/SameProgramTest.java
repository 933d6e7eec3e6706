package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// A second service on a single writer's data needs consent if it runs the same program.
class SameProgramTest extends WriterWorld {
  /// @param line the image and its arguments
  private static ServiceSpec.Builder run(String name, String line) {
    var words = List.of(line.split(" ", -1));
    var spec = writer(name, 1, "data").putLabels(Stacks.LABEL, "blog");
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
    container.setImage(words.getFirst()).addAllArgs(words.subList(1, words.size()));
    container.addEnv("ROLE=" + name).getMountsBuilder(0).setTarget("/var/lib/postgresql/data");
    return spec;
  }

  @ParameterizedTest
  @CsvSource({
    "postgres:16, postgres:17",
    "postgres:16, postgres:16 postgres -c fsync=off",
    "postgres:16 -c work_mem=1GB, postgres:16 postgres -c fsync=off",
    "postgis/postgis, postgis/postgis postgres -c fsync=off",
    "redis redis-server /etc/redis.conf, redis redis-server --appendonly yes",
    "mongo, mongo /usr/bin/mongod --auth",
    "minio/minio server /data, minio/minio server /data --quiet"
  })
  void anotherVersionOrOtherOptionsNeedConsent(String first, String second) throws Rejection {
    create(run("one", first));

    for (var spec : List.of(run("two", second), run("two", second).clearLabels())) {
      assertThatThrownBy(() -> create(spec)).hasMessageContaining("--accept-losses second-writer");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "php:fpm, nginx",
    "postgres:16, postgres:17 sh -c backup",
    "mongo, mongo mongodump --gzip",
    "app, app",
    "app:1, app:2 sidekiq -q mail",
    "app app web, app app worker",
    "node node /app/web.js, node node /app/worker.js",
    "python:3 python -m web, python:3 python -m worker",
    "php:fpm, php:fpm php /var/www/cron.php",
    "app python -m web, app python -m worker",
    "app celery -A shop worker, app celery -A shop beat"
  })
  void otherProgramsAndRolesShareTheData(String first, String second) throws Rejection {
    create(run("one", first));
    create(run("two", second));

    assertThat(nodes("one", "two")).containsExactly("a", "a");
  }
}
