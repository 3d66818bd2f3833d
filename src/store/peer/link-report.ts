/** The mean round trip of a link, as two bounds. */
export interface RoundTrip {
  /** The round trip as it was measured. */
  readonly highMs: number;
  /** The part of it that neither load nor a single hiccup can explain. */
  readonly lowMs: number;
}

/** Response to the peer request `measure-links`. */
export interface LinkReport {
  /** False while the member is starting, stopping, on trial, or missing from its --members-file. */
  readonly mayLead: boolean;
  /** Whether the member sent so much to its peers that its own data may have filled its links. */
  readonly sendsBulk: boolean;
  /** The links to the voters that answered. IDs are decimal. */
  readonly links: readonly (RoundTrip & { readonly id: string })[];
}

export function isLinkReport(body: unknown): body is LinkReport {
  const { links } = (body ?? {}) as LinkReport;
  return Array.isArray(links) && links.every((link) => Number.isFinite(link?.highMs) && Number.isFinite(link.lowMs));
}
