/** Bounds for whoever reaches the peer port without knowing the cluster's id. */

/** Bytes of a frame or of a request's body. */
export const STRANGER_BYTES_MAX = 1 << 20;
/** Bytes of responses that may be unread when the next request comes. */
export const UNREAD_BYTES_MAX = 64 << 10;
