package dev.skein.manager.session.dispatch;

/// The outcome of a proposal by the dispatcher's core.
public sealed interface ProposalOutcome {

  /// Committed and applied at this index.
  record Committed(long index) implements ProposalOutcome {}

  /// It conflicted with the state; changes still wanted are proposed anew.
  record Conflicting(String reason) implements ProposalOutcome {}

  /// It exceeds a limit of the log; its oversized part never fits.
  record TooLarge(String reason) implements ProposalOutcome {}

  /// It was not committed, or its outcome is unknown; it is proposed again after a pause.
  record Unavailable(String reason) implements ProposalOutcome {}
}
