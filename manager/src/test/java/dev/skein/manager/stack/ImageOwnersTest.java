package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.image.admission.ImageAdmission;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Principal;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Whose pushed images and tags are whose when the names of stacks overlap.
class ImageOwnersTest extends OwnersWorld {
  private static final Principal PROD = deployer("shop-prod");

  private static String digest(char digit) {
    return "sha256:" + String.valueOf(digit).repeat(64);
  }

  /// Returns the pinned name.
  private String push(Principal caller, char digit, String tag) throws Rejection {
    var image = Image.newBuilder().setId(digest(digit)).addTags(tag);
    image.addBlobsBuilder().setDigest(image.getId()).setSize(1);
    ask(caller, new ImageAdmission.Commit(image.build(), "a", world.now()));
    world.work();
    return tag + "@" + image.getId();
  }

  @Test
  void aRemovedStackKeepsTheImagesThatWerePushedForItsFirstDeployment() throws Exception {
    assign("shop");
    var web = push(ADMIN, 'a', "shop-prod-web");
    run(ADMIN, "shop-prod", web);
    removeStack("shop-prod");

    for (var name : List.of(web, "shop-prod-web", "shop-web@" + digest('a'))) {
      denied(() -> run(SHOP, "shop", name));
    }
    denied(() -> push(SHOP, 'b', "shop-prod-web"));
    denied(() -> push(SHOP, 'b', "shop-prod-web:next"));
    assertThat(world.state().objects(Kinds.IMAGE).values())
        .noneMatch(image -> ReadScope.of(SHOP, world.state()).sees(Kinds.IMAGE, image));
    run(SHOP, "shop", push(SHOP, 'b', "shop-web"));
    run(PROD, "shop-prod", web);
    push(PROD, 'c', "shop-prod-web");
  }

  @Test
  void anEarlierPushKeepsItsImageAndTagButGetsNoLaterImageOfANewStack() throws Exception {
    var early = push(SHOP, 'a', "shop-prod-files:1");
    var late = push(ADMIN, 'b', "shop-prod-files:2");
    run(ADMIN, "shop-prod", late);
    world.work();

    denied(() -> run(PROD, "shop-prod", early));
    denied(() -> push(PROD, 'c', "shop-prod-files:1"));
    denied(() -> run(SHOP, "shop", late));
    run(SHOP, "shop", early);
    push(PROD, 'c', "shop-prod-files:2");
  }

  @Test
  void aSecondStackFromTheSameFilesOwnsItsOwnNameForThem() throws Exception {
    run(ADMIN, "shop", push(ADMIN, 'a', "shop-files:conf"));
    var same = push(ADMIN, 'a', "shop-prod-files:conf");
    run(ADMIN, "shop-prod", same);
    world.work();

    run(PROD, "shop-prod", same);
    push(PROD, 'b', "shop-prod-files:conf");
  }

  @Test
  void anOwnDigestNeedsAnOwnName() throws Exception {
    var own = push(SHOP, 'a', "shop-web");
    denied(() -> run(SHOP, "shop", "tool:1@" + digest('a')));
    run(SHOP, "shop", own);
  }

  @Test
  void aPreviewsRecordGoesWithItsImage() throws Exception {
    assign("pr-*");
    var previews = deployer("pr-*");
    var image = push(previews, 'a', "pr-1-x-web");
    run(previews, "pr-1-x", image);
    removeStack("pr-1-x");
    push(previews, 'a', "pr-1-x-web:again");
    assign("pr-1");
    denied(() -> run(deployer("pr-1"), "pr-1", image));

    ask(ADMIN, new ImageAdmission.Prune(List.of(digest('a'))));
    world.work();
    assertThat(records()).isEmpty();
  }
}
