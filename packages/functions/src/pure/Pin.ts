/**
 * What a live list (`client/pure/PagedList.ts`) and `db.page` tell each other through a handler, which only passes
 * `cursor` and `next` on. A *pin* is a cursor with an end. The `next` of its page is no cursor, but a *report*.
 *
 * Cursors are Base64, and so have neither mark. Open tabs outlive a release: do not change these texts.
 */

/** The matches after one cursor, up to and including the document of another. */
export interface Pin {
  readonly after: string | undefined
  readonly until: string
}

/** The page is whole, and takes `percent` of its room. Or it is too large, and should be split at `middle`. */
export type Report = { readonly percent: number } | { readonly middle: string }

export const encode = ({ after = "", until }: Pin): string => `${after}~${until}`

export const decode = (cursor: string | undefined): Pin | undefined => {
  const [, after, until] = /^([^~]*)~([^~]+)$/.exec(cursor ?? "") ?? []
  return until === undefined ? undefined : { after: after || undefined, until }
}

export const encodeReport = (report: Report): string =>
  "middle" in report ? `!!${report.middle}` : `!${report.percent}`

export const decodeReport = (next = ""): Report | undefined => {
  if (next.startsWith("!!")) return { middle: next.slice(2) }
  return /^!\d+$/.test(next) ? { percent: Number(next.slice(1)) } : undefined
}
