package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.chaos.lab.TestLab;
import dev.skein.system.client.HttpLoad;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testcluster.Outcome;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A reader follows the guides `docs/guides/postgres-*.md` with the files of `examples/postgres-*`.
/// Between their steps, things go wrong in the ways that the guides call safe.
@NeedsRoot
@ReleaseOnly(cheaper = {"TranscriptTest", "VolumeStoryTest", "BackupStoryTest", "SecretStoryTest"})
final class PostgresRecipesStoryTest {
  private static final Map<String, String> ENVIRONMENT = new HashMap<>();

  @TempDir private static Path directory;
  private static TestLab lab;
  private static Cli cli;

  @TempDir private Path scratch;

  @BeforeAll
  static void start() throws Exception {
    for (var program : List.of("buildah", "mmdebstrap", "micromamba", "restic")) {
      var found = Command.run(List.of("sh", "-c", "command -v " + program), Map.of());
      assumeTrue(found.code() == 0, program + " is not installed");
    }
    lab = TestLab.create(Launcher.script(), TestLab.Plan.of(1, 0).withContainers());
    var host = "unix://" + lab.node("m1").socket();
    cli = new Cli(host);
    var sandbox = lab.sandbox().orElseThrow();
    sandbox.serveRegistry("client", lab.outside().command("env"));
    ENVIRONMENT.putAll(PostgresImages.serve(sandbox));
    ENVIRONMENT.put("SKEIN_HOST", host);
    ENVIRONMENT.put("SKEIN_NO_BUILD", "1");
    ENVIRONMENT.put("PATH", Launcher.script().getParent() + ":" + System.getenv("PATH"));
    var password = Files.writeString(directory.resolve("password"), "not a secret at all");
    cli.ok(words("secret create restic ?", password.toString()));
    cli.ok(words("volume repository add nas ? --password-secret restic", directory + "/nas"));
  }

  @AfterEach
  void removeStacks() {
    for (var stack : cli.ok(words("stack ls --quiet")).lines().toList()) {
      System.out.println(cli.run(words("stack logs --tail 15 ?", stack)));
      cli.ok(words("stack rm --volumes ?", stack));
    }
    var _ = cli.run(words("secret rm db_password database_url"));
  }

  @AfterAll
  static void stop() throws IOException {
    if (lab != null) {
      lab.close();
    }
  }

  @Test
  void aMajorUpgradeKeepsTheRowsAndSettingsAndCanBeUndone() throws Exception {
    var guide = open("postgres-upgrade");
    guide.follow("The example");
    query("ALTER SYSTEM SET work_mem = '7MB'");

    // pg_upgrade refuses columns of this type.
    query("CREATE TABLE obstacle (function regproc)");
    guide.run(guide.section("Upgrading").getFirst().command()).failed();
    assertThat(guide.run("skein service logs shop_db 2>&1").ok().out())
        .contains("public.obstacle.function", "the data is unchanged");
    guide.follow("If the upgrade fails");
    query("DROP TABLE obstacle");

    guide.follow("Upgrading");
    query("INSERT INTO orders VALUES (1001)");
    // Without the checkpoint, version 17 must not serve the files that lack this row.
    guide.run("skein stack rollback shop").failed();
    guide.follow("Undoing the upgrade");

    guide.follow("Upgrading");
    query("INSERT INTO orders VALUES (1002)");
    guide.follow("Finishing");

    assertThat(query("SELECT count(*), max(id) FROM orders")).isEqualTo("1001|1002");
    assertThat(query("SHOW work_mem")).isEqualTo("7MB");
    assertThat(cli.ok(words("exec shop_db ls /var/lib/postgresql"))).isEqualTo("18");
    var login = "PGPASSWORD=$(cat /run/secrets/db_password) psql -h db -U postgres -Atc 'SELECT 1'";
    assertThat(cli.ok(words("exec shop_db sh -c ?", login))).isEqualTo("1");
    guide.assertEveryCommandRanAsShown();
  }

  @Test
  void aRecoveryStopsAtItsTargetAndCanBeUndoneAndRepeated() throws Exception {
    var guide = open("postgres-pitr");
    guide.follow("Setting it up");
    guide.follow("An accident");
    query("CREATE TABLE later AS SELECT 1 AS id");
    guide.run("second=$(skein exec shop_db psql -Atc 'SELECT now()')").ok();
    query("INSERT INTO later VALUES (2)");

    guide.follow("Recovering");
    assertThat(query("SELECT to_regclass('later') IS NULL")).isEqualTo("t");
    query("INSERT INTO orders VALUES (1001)");

    guide.follow("Going back, or trying another time");
    assertThat(query("SELECT count(*) FROM later")).isEqualTo("2");

    guide.run("target=$second").ok();
    for (var step : guide.section("Recovering")) {
      guide.run(step.command()).ok();
    }
    assertThat(query("SELECT id FROM later")).isEqualTo("1");
    assertThat(query("SELECT count(*) FROM orders")).isEqualTo("0");
    guide.assertEveryCommandRanAsShown();
  }

  @Test
  void noRequestFailsWhileThePasswordIsRotated() throws Exception {
    var guide = open("postgres-password");
    guide.follow("The example");
    var address = lab.node("m1").address();
    Await.soon("the port is open", () -> guide.run("curl -fsS -m 9 " + address + ":8000").ok());
    var started = query("shop", "SELECT pg_postmaster_start_time()");

    var load = HttpLoad.slow(lab.outside(), address, 8000);
    try (load) {
      load.awaitMore(50, Await.SOON);
      guide.follow("Rotating");
      load.awaitMore(50, Await.SOON);
      assertThat(logInWithFirstPassword(guide).failed().err()).contains("authentication failed");
      assertThat(lastLogin()).matches("shop_\\d{14}");

      guide.follow("Going back");
      load.awaitMore(50, Await.SOON);
      assertThat(lastLogin()).isEqualTo("shop");

      // The new tasks get a password that doesn't work.
      guide.run("sed 's/@db/-wrong@db/' rotate-password | sh").failed();
      load.awaitMore(50, Await.SOON);
      guide.follow("Rotating");
      load.awaitMore(50, Await.SOON);
    }

    System.out.println(query("shop", "SELECT login, count(*) FROM visits GROUP BY 1 ORDER BY 1"));
    assertThat(load.failures()).isEmpty();
    var valid = "SELECT rolname FROM pg_roles WHERE rolcanlogin AND rolvaliduntil IS NULL";
    assertThat(query("shop", valid)).isEqualTo(lastLogin());
    assertThat(query("shop", "SELECT pg_postmaster_start_time()")).isEqualTo(started);
    guide.assertEveryCommandRanAsShown();
  }

  @Test
  void twoCommandsRecoverADroppedTableAndKeepLaterWrites() throws Exception {
    var guide = open("postgres-table");
    guide.follow("An accident");
    query("CREATE TABLE later AS SELECT 7 AS id");
    cli.ok(words("volume backup shop_data"));

    var commands = guide.section("Recovering");
    assertThat(commands).hasSize(2);
    guide.follow(commands.getFirst());
    // The connection breaks within the rows.
    guide.run(commands.getLast().command().replace(" | ", " | head -c -500 | ")).failed();
    assertThat(query("SELECT to_regclass('orders') IS NULL")).isEqualTo("t");
    guide.follow(commands.getLast());
    guide.run(commands.getLast().command()).failed();
    guide.follow("Afterwards");

    assertThat(query("INSERT INTO orders DEFAULT VALUES RETURNING id")).isEqualTo("1001");
    assertThat(query("SELECT id FROM later")).isEqualTo("7");
    guide.assertEveryCommandRanAsShown();
  }

  private GuideRun open(String name) throws Exception {
    return new GuideRun(name, scratch, lab.outside(), ENVIRONMENT);
  }

  private static Outcome logInWithFirstPassword(GuideRun guide) throws Exception {
    return guide.run("skein exec shop_db psql \"postgresql://shop:$password@db\" -c 'SELECT 1'");
  }

  private static String lastLogin() {
    return query("shop", "SELECT login FROM visits ORDER BY id DESC LIMIT 1");
  }

  private static String query(String statement) {
    return query("postgres", statement);
  }

  private static String query(String user, String statement) {
    return cli.ok(words("exec shop_db psql -U ? -qAtc ?", user, statement));
  }
}
