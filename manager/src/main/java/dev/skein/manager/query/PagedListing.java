package dev.skein.manager.query;

import static dev.skein.manager.rpc.Rejection.invalid;

import com.google.protobuf.Message;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.ListRequest;
import dev.skein.proto.v1.ListResponse;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.Kinds;
import dev.skein.state.ratis.PeerStatus;
import java.util.List;
import java.util.function.Supplier;

/// Answers a list request in pages that each fit into a message.
public final class PagedListing {
  /// Maximum objects per page.
  static final int PAGE_OBJECTS = 500;

  /// Size in bytes at which a page is sent.
  static final int PAGE_BYTES = 1 << 20;

  /// Sends a page; may block until the reader has room for it.
  @FunctionalInterface
  public interface Pages {
    void send(ListResponse page) throws InterruptedException;
  }

  private final ReadScope scope;
  private final ObjectView view;
  private final Pages pages;
  private ListResponse.Builder page;
  private int pageBytes;
  private boolean sent;

  private PagedListing(ReadScope scope, Supplier<List<PeerStatus>> peers, Pages pages) {
    this.scope = scope;
    this.view = new ObjectView(scope, peers);
    this.pages = pages;
    this.page = newPage();
  }

  /// Sends at least one page, so that the reader learns the index.
  ///
  /// @throws Rejection for an invalid kind or filter
  public static void send(
      ReadScope scope, ListRequest request, Supplier<List<PeerStatus>> peers, Pages pages)
      throws Rejection, InterruptedException {
    var kind = Kinds.of(request.getKindValue());
    if (kind == null) {
      throw invalid("cannot list objects of kind %d", request.getKindValue());
    }
    var listing = new PagedListing(scope, peers, pages);
    listing.list(KindView.of(kind), request);
    listing.flush(true);
  }

  private <M extends Message> void list(KindView<M> kind, ListRequest request)
      throws Rejection, InterruptedException {
    if (!kind.kind().equals(Kinds.NODE)) {
      refuseGuesses(request);
    }
    var choice = kind.chooser().choose(scope, request.getFiltersList());
    for (var object : choice.candidates()) {
      if (!scope.sees(kind.kind(), object) || !choice.chosen().test(object)) {
        continue;
      }
      if (object instanceof Task task) {
        var detail = view.detail(task);
        page.addTaskDetails(detail);
        pageBytes += detail.getSerializedSize();
      } else if (object instanceof Service service && request.getWithStatus()) {
        page.addServiceStatuses(view.status(service));
      }
      add(view.shown(kind, object));
    }
  }

  /// A filter must not tell whether a hidden value was guessed.
  private void refuseGuesses(ListRequest request) throws Rejection {
    for (var filter : request.getFiltersList()) {
      for (var value : filter.getValuesList()) {
        var parts = value.split("=", 2);
        if (filter.getName().equals("label") && parts.length == 2 && !scope.seesLabel(parts[0])) {
          throw invalid(
              "viewers can't filter by the value of the label %s: filter by its name alone",
              parts[0]);
        }
      }
    }
  }

  private void add(Object object) throws InterruptedException {
    page.addObjects(object);
    pageBytes += object.getSerializedSize();
    if (page.getObjectsCount() >= PAGE_OBJECTS || pageBytes >= PAGE_BYTES) {
      flush(false);
    }
  }

  private void flush(boolean last) throws InterruptedException {
    if (page.getObjectsCount() == 0 && (!last || sent)) {
      return;
    }
    pages.send(page.build());
    sent = true;
    page = newPage();
    pageBytes = 0;
  }

  private ListResponse.Builder newPage() {
    return ListResponse.newBuilder().setIndex(scope.state().index());
  }
}
