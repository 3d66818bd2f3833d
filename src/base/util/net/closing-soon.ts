/**
 * Event of a TLS socket whose peer's certificate is no longer accepted. The socket is destroyed a few seconds later, so its owner should
 * move the traffic to a new connection.
 */
export const CLOSING_SOON = 'closingSoon';
