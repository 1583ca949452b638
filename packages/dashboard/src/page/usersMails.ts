/** The mails that were sent, which only `distri dev` keeps (DA41). */
import type { SentMail } from "../protocol/api.ts"
import { h, type View } from "./dom.ts"
import { dateTime } from "./format.ts"
import { makeLoader } from "./usersLoader.ts"
import { empty, muted, preformatted, section } from "./widgets.ts"

/** A visitor may choose parts of a link, and a `javascript:` link would run in the dashboard. */
const webLink = (text: string) => {
  const url = URL.canParse(text) ? new URL(text) : undefined
  return url?.protocol === "http:" || url?.protocol === "https:"
    ? h("p", {}, h("a", { href: url.href, target: "_blank", rel: "noreferrer" }, "Open link"))
    : text !== "" && h("p", {}, muted("The link is not a web URL: "), h("code", {}, text))
}

const mailView = ({ at, id, subject, text, to, url }: SentMail, opened: Set<string>) => {
  const ontoggle = ({ target }: Event) =>
    (target as HTMLDetailsElement).open ? opened.add(id) : opened.delete(id)
  return h(
    "details",
    { key: id, open: opened.has(id) ? "" : undefined, ontoggle },
    h("summary", {}, h("b", {}, subject), ` to ${to} `, muted(dateTime(at))),
    preformatted(text),
    webLink(url)
  )
}

interface Kept {
  readonly areKept: boolean
  readonly mails: ReadonlyArray<SentMail>
}

export const openMails = (closed: AbortSignal) => {
  const loader = makeLoader<Kept>("mails", closed)
  const opened = new Set<string>()
  let areKept = true
  return (): View => {
    const kept = areKept ? loader.read().value : undefined
    areKept &&= kept?.areKept !== false
    if (kept === undefined || !areKept) return undefined
    return section(
      "mails",
      "Emails",
      "captured here in development",
      kept.mails.length === 0
        ? empty(
            "No emails yet",
            "Sign up, or request a password reset, and the email appears here."
          )
        : h("div", {}, ...kept.mails.map((mail) => mailView(mail, opened)))
    )
  }
}
