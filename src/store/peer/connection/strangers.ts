/** Bounds for whoever reaches the peer port without knowing the cluster's id. */

/** Maximum size of a frame or of a request body, in bytes. */
export const STRANGER_BYTES_MAX = 1 << 20;
/** Maximum number of response bytes that may still be unsent when the next request arrives. */
export const UNREAD_BYTES_MAX = 64 << 10;
