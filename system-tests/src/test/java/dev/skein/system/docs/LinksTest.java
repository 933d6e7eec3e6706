package dev.skein.system.docs;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.testcluster.Command;
import java.io.IOException;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Links to files and headings lead somewhere. Links to other sites are not followed.
class LinksTest {

  /// A page of ours that a source names. "containerd's `docs/…`" is another project's.
  private static final Pattern MENTION =
      Pattern.compile("(?<!containerd's `)\\bdocs/[\\w/-]+\\.md(#[\\w-]+)?");

  private final Path checkout = Checkout.root();

  @Test
  void everyLinkInTheRepositoryLeadsSomewhere() throws IOException {
    assertThat(brokenLinks(checkout)).isEmpty();
  }

  @Test
  void everyLinkInTheInstalledPackageLeadsSomewhere(@TempDir Path installed) throws Exception {
    Command.run(List.of(checkout + "/dist/documents", installed.toString()), Map.of()).ok();
    assertThat(installed.resolve("docs/start/tutorial.md")).exists();
    assertThat(brokenLinks(installed)).as("links to what dist/documents leaves out").isEmpty();
  }

  @Test
  void everyPageThatASourceNamesExists() throws IOException {
    assertThat(brokenMentions(checkout)).isEmpty();
  }

  @Test
  void theIndexListsEveryPageOfTheManual() throws IOException {
    var docs = checkout.resolve("docs");
    var index = docs.resolve("README.md");
    var pages = files(docs).stream().filter(file -> isPage(file) && !file.equals(index));
    assertThat(pages.map(page -> docs.relativize(page).toString()))
        .isNotEmpty()
        .isSubsetOf(Page.read(index).relativeLinks());
  }

  @Test
  void missingFilesAndHeadingsAreFoundButNotInCode(@TempDir Path root) throws IOException {
    var docs = Files.createDirectory(root.resolve("docs"));
    Files.writeString(docs.resolve("a.md"), "# `app=http`, too\n## Twice\n## Twice\n");
    Files.writeString(
        root.resolve("README.md"),
        """
        # Top
        [good](%1$s#apphttp-too) [good](%1$s#twice-1) [good](#top) [good](docs) [far](https://a.test)
        [`bad`](gone.md) [bad
        too](%1$s#twice-2) ![bad](gone.png "title") [bad](#comment) [outside](..) `[code](no.md)`

        [name]: lost.md
        ```sh
        # comment
        [code](no.md)
        ```
        """
            .formatted("docs/./a.md"));
    assertThat(brokenLinks(root))
        .map(link -> link.replace("README.md: ", ""))
        .containsExactly("gone.md", "docs/./a.md#twice-2", "gone.png", "#comment", "..", "lost.md");

    // In two parts, or this file would name pages that don't exist.
    var folder = "docs/";
    Files.writeString(
        root.resolve("script"), "# %1$sa.md#twice, %1$sa.md#once, %1$sb.md.".formatted(folder));
    assertThat(brokenMentions(root))
        .containsExactly("script: " + folder + "a.md#once", "script: " + folder + "b.md");
  }

  private static List<String> brokenLinks(Path root) throws IOException {
    var broken = new ArrayList<String>();
    for (var file : files(root)) {
      if (isPage(file)) {
        for (var link : Page.read(file).relativeLinks()) {
          if (!leadsSomewhere(root, file, link)) {
            broken.add(root.relativize(file) + ": " + link);
          }
        }
      }
    }
    return broken;
  }

  private static List<String> brokenMentions(Path root) throws IOException {
    var broken = new ArrayList<String>();
    for (var file : files(root)) {
      if (isPage(file)) {
        continue;
      }
      var mentions = MENTION.matcher(Files.readString(file, ISO_8859_1));
      while (mentions.find()) {
        if (!leadsSomewhere(root, root.resolve("README.md"), mentions.group())) {
          broken.add(root.relativize(file) + ": " + mentions.group());
        }
      }
    }
    return broken;
  }

  private static boolean leadsSomewhere(Path root, Path from, String link) throws IOException {
    var parts = URLDecoder.decode(link.replace("+", "%2B"), UTF_8).split("#", 2);
    var target = parts[0].isEmpty() ? from : from.resolveSibling(parts[0]).normalize();
    return target.startsWith(root)
        && Files.exists(target)
        && (parts.length == 1
            || (isPage(target) && Page.read(target).anchors().contains(parts[1])));
  }

  private static boolean isPage(Path file) {
    return file.toString().endsWith(".md");
  }

  /// The files below a directory, except Git's and those that builds make.
  private static List<Path> files(Path directory) throws IOException {
    var files = new ArrayList<Path>();
    try (var entries = Files.list(directory)) {
      for (var entry : entries.sorted().toList()) {
        if (Files.isRegularFile(entry)) {
          files.add(entry);
        } else if (Files.isDirectory(entry)
            && !entry.endsWith("target")
            && !entry.endsWith("node_modules")
            && !entry.endsWith(".git")) {
          files.addAll(files(entry));
        }
      }
    }
    return files;
  }
}
