package dev.skein.state.ratis.storage;

import dev.skein.common.file.DurableFile;
import dev.skein.state.ratis.RaftStorageException;
import java.io.IOException;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/// A member's term and whether it has voted in it, from Ratis' metadata file.
record StoredVote(long term, boolean voted) {
  static final StoredVote NONE = new StoredVote(0, false);

  /// The content of the metadata file.
  ///
  /// @param votedFor the candidate's id, empty without a vote
  record Metadata(long term, String votedFor) {
    static final Metadata NONE = new Metadata(0, "");

    /// Whether this content rules out a vote for anyone but `candidate` in `electionTerm`.
    boolean covers(long electionTerm, String candidate) {
      return term > electionTerm || (term == electionTerm && votedFor.equals(candidate));
    }

    StoredVote vote() {
      return new StoredVote(term, !votedFor.isEmpty());
    }
  }

  /// @throws RaftStorageException if the file is missing or damaged
  static StoredVote read(Path file) throws IOException {
    return readMetadata(file).vote();
  }

  /// @throws RaftStorageException if the file is missing or damaged
  static Metadata readMetadata(Path file) throws IOException {
    if (!Files.exists(file)) {
      throw new RaftStorageException(
          file, "is missing: it holds the term and the vote of this manager", null);
    }
    Properties values = new Properties();
    try {
      values.load(new StringReader(Files.readString(file, StandardCharsets.ISO_8859_1)));
      String votedFor = text(values, "votedFor");
      return new Metadata(Long.parseLong(text(values, "term")), votedFor);
    } catch (IllegalArgumentException e) {
      throw new RaftStorageException(file, "is damaged: " + e.getMessage(), e);
    }
  }

  /// Writes the file with this term and no vote.
  static void write(Path file, long term) throws IOException {
    String text = "term=" + term + "\nvotedFor=\n";
    DurableFile.write(file, text.getBytes(StandardCharsets.ISO_8859_1));
  }

  private static String text(Properties values, String name) {
    @Nullable String value = values.getProperty(name);
    if (value == null) {
      throw new IllegalArgumentException("it does not tell \"" + name + "\"");
    }
    return value;
  }

  boolean isBefore(StoredVote other) {
    return term < other.term || (term == other.term && !voted && other.voted);
  }
}
