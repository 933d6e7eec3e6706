package dev.skein.cli.command.service;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.FlagGroup;
import dev.skein.cli.framework.Help;
import java.util.List;
import org.junit.jupiter.api.Test;

class ServiceFlagGroupsTest {
  private final List<Leaf> commands =
      List.of(ServiceCreateCommand.leaf(), ServiceUpdateCommand.leaf());

  @Test
  void everyFlagIsInExactlyOneGroup() {
    for (var command : commands) {
      for (var flag : command.flags()) {
        assertThat(command.flagGroups())
            .filteredOn(group -> !group.select(List.of(flag)).isEmpty())
            .as("the groups of --%s in ServiceFlags.groups()", flag.name())
            .hasSize(1);
      }
    }
  }

  @Test
  void everyNameInAGroupMatchesAFlag() {
    var flags = commands.stream().flatMap(command -> command.flags().stream()).toList();
    for (var group : ServiceFlags.groups()) {
      for (var name : group.names().split(" ", -1)) {
        assertThat(new FlagGroup(group.heading(), name).select(flags)).as(name).isNotEmpty();
      }
    }
  }

  @Test
  void theHelpOmitsEmptyGroupsAndListsUngroupedFlagsLast() {
    var command =
        Leaf.of("", "Text.")
            .flags(Flag.bool("user-data", "A"), Flag.bool("user-rm", "B"), Flag.bool("log-x", "C"))
            .flagGroups(List.of(new FlagGroup("Empty", "x"), new FlagGroup("Some", "user log-*")))
            .does((_, _) -> 0);
    assertThat(Help.leaf(List.of("skein"), command))
        .isEqualToNormalizingWhitespace(
            "Usage: skein Text. Some: --user-rm B --log-x C Options: --user-data A");
  }
}
