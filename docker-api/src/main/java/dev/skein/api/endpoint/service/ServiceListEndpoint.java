package dev.skein.api.endpoint.service;

import com.google.gson.JsonElement;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.Response;
import dev.skein.api.json.JsonListing;
import dev.skein.api.operation.ApiRequest;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceStatus;
import io.grpc.StatusException;
import java.util.ArrayList;
import org.jspecify.annotations.Nullable;

/// `GET /services`, which proxies and monitors poll. Thread-safe.
final class ServiceListEndpoint {
  private record Item(Service service, @Nullable ServiceStatus status) {
    JsonElement json() {
      return DockerViews.service(service, status);
    }
  }

  private final ControlClient control;
  private final LocalNode node;
  private final JsonListing<Item> plain = new JsonListing<>(Item::json);
  private final JsonListing<Item> withStatuses = new JsonListing<>(Item::json);

  ServiceListEndpoint(ControlClient control, LocalNode node) {
    this.control = control;
    this.node = node;
  }

  Response handle(ApiRequest<?> request) throws StatusException, InterruptedException {
    var withStatus = request.flag("status");
    var filters = request.filters();
    var found = control.list(ObjectKind.OBJECT_KIND_SERVICE, filters, withStatus);
    var discovery = new ServiceDiscovery(request, control, node);
    var items = new ArrayList<Item>();
    for (var i = 0; i < found.getObjectsCount(); i++) {
      items.add(
          new Item(
              discovery.service(found.getObjects(i).getService()),
              withStatus ? found.getServiceStatuses(i) : null));
    }
    var listing = withStatus ? withStatuses : plain;
    return Response.json(listing.text(items, filters.isEmpty())).at(found.getIndex());
  }
}
