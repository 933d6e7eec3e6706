package dev.skein.ingress.http;

/// The side of an exchange at which a replica answers.
interface Upstream extends ExchangeEnd {
  /// Connects if necessary, and from then on reports to the exchange.
  void serve(Exchange exchange);

  /// Stops reporting to the exchange, and cancels the request if it is still under way.
  ///
  /// @param reusable whether nothing in the exchange casts doubt on the connection
  void release(boolean reusable);
}
