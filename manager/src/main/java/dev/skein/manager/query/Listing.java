package dev.skein.manager.query;

import static dev.skein.manager.rpc.Rejection.invalid;

import com.google.protobuf.Message;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.ListRequest;
import dev.skein.proto.v1.ListResponse;
import dev.skein.proto.v1.Object;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.ratis.PeerStatus;
import java.util.List;
import java.util.function.Supplier;

/// Answers a list request in pages that each fit into a message.
public final class Listing {
  /// Maximum objects per page.
  static final int PAGE_OBJECTS = 500;

  /// Size in bytes at which a page is sent.
  static final int PAGE_BYTES = 1 << 20;

  /// Sends a page; may block until the reader has room for it.
  @FunctionalInterface
  public interface Pages {
    void send(ListResponse page) throws InterruptedException;
  }

  private final ClusterState state;
  private final ObjectView view;
  private final Pages pages;
  private ListResponse.Builder page;
  private int pageBytes;
  private boolean sent;

  private Listing(ClusterState state, Pages pages) {
    this.state = state;
    this.view = new ObjectView(state);
    this.pages = pages;
    this.page = newPage();
  }

  /// Sends at least one page, so that the reader learns the index.
  ///
  /// @throws Rejection for an invalid kind or filter
  public static void send(
      ClusterState state, ListRequest request, Supplier<List<PeerStatus>> peers, Pages pages)
      throws Rejection, InterruptedException {
    var listing = new Listing(state, pages);
    listing.list(request, peers);
    listing.flush(true);
  }

  private void list(ListRequest request, Supplier<List<PeerStatus>> peers)
      throws Rejection, InterruptedException {
    switch (request.getKind()) {
      case OBJECT_KIND_NODE -> {
        var chosen = ObjectFilter.nodes(request.getFiltersList());
        var managers = peers.get();
        for (var node : state.nodes().values()) {
          if (chosen.test(node)) {
            add(Object.newBuilder().setNode(ObjectView.node(node, managers)).build());
          }
        }
      }
      case OBJECT_KIND_SERVICE -> {
        var chosen = ObjectFilter.services(request.getFiltersList());
        for (var service : state.services().values()) {
          if (chosen.test(service)) {
            if (request.getWithStatus()) {
              page.addServiceStatuses(view.status(service));
            }
            add(Object.newBuilder().setService(ObjectView.service(service)).build());
          }
        }
      }
      case OBJECT_KIND_TASK -> {
        var choice = ObjectFilter.tasks(state, request.getFiltersList());
        for (var task : choice.candidates()) {
          if (choice.chosen().test(task)) {
            var detail = view.detail(task);
            page.addTaskDetails(detail);
            pageBytes += detail.getSerializedSize();
            add(Object.newBuilder().setTask(view.task(task)).build());
          }
        }
      }
      case OBJECT_KIND_NETWORK -> {
        for (var network : ObjectFilter.networks(state, request.getFiltersList())) {
          add(Kinds.NETWORK.wrap(network));
        }
      }
      case OBJECT_KIND_CLUSTER -> {
        var cluster = state.cluster();
        if (cluster != null) {
          add(Object.newBuilder().setCluster(ObjectView.cluster(cluster)).build());
        }
      }
      default -> {
        var kind = Kinds.of(request.getKindValue());
        if (kind == null) {
          throw invalid("cannot list objects of kind %d", request.getKindValue());
        }
        list(kind, request.getFiltersList());
      }
    }
  }

  private <M extends Message> void list(Kind<M> kind, List<Filter> filters)
      throws Rejection, InterruptedException {
    var chosen = ObjectFilter.of(kind, filters);
    for (var object : state.objects(kind).values()) {
      if (chosen.test(object)) {
        add(ObjectView.redacted(kind.wrap(object)));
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
    return ListResponse.newBuilder().setIndex(state.index());
  }
}
