package dev.skein.system.story;

import dev.skein.testcluster.TestCluster;
import dev.skein.testing.ReleaseOnly;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/// The stories that need only a working cluster of one manager and two workers. Each story starts
/// without services, so it also runs alone.
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
final class SharedClusterStoryTest {

  @RegisterExtension static final TestCluster CLUSTER = TestCluster.of(1, 2);

  @Nested
  @Order(1)
  final class Health extends HealthStory {}

  @Nested
  @Order(2)
  @ReleaseOnly(cheaper = {"SimulatedClusterTest", "KeptConnectionStory", "StackStoryTest"})
  final class Rollout extends RolloutStory {}

  @Nested
  @Order(3)
  final class KeptConnection extends KeptConnectionStory {}

  @Nested
  @Order(4)
  final class Channel extends ChannelStory {}

  @Nested
  @Order(20)
  final class Route extends RouteStory {}

  @Nested
  @Order(21)
  final class Review extends ReviewStory {}

  @Nested
  @Order(47)
  final class Restart extends RestartStory {}

  @Nested
  @Order(50)
  final class Logs extends LogsStory {}

  @Nested
  @Order(60)
  final class Offers extends OffersStory {}

  /// Last, because it removes nodes.
  @Nested
  @Order(99)
  final class Scale extends ScaleStory {}
}
