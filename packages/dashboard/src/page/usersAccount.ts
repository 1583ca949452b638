/** One account: who it is, where it belongs, how it is logged in, and what an operator can do about it. */
import type { UserDetails, UserSummary } from "../protocol/api.ts"
import { h, type View } from "./dom.ts"
import { counted, dateTime } from "./format.ts"
import { requestJson } from "./http.ts"
import { href } from "./router.ts"
import { makeLoader } from "./usersLoader.ts"
import {
  badge,
  button,
  confirmButton,
  errorMessage,
  link,
  muted,
  scrollable,
  section,
  table
} from "./widgets.ts"

export const stateBadge = ({ isBanned, isVerified }: UserSummary) => {
  if (isBanned) return badge("banned", "critical")
  return isVerified ? badge("verified", "ok") : badge("unverified")
}

/** Absent without the option `allowEdits`. */
type Act = ((action: "ban" | "unban" | "logout", session?: string) => Promise<void>) | undefined

/** As many as a node returns of each list. */
const itemsMax = 100

const fact = (name: string, value: View) => h("div", {}, h("dt", {}, name), h("dd", {}, value))

const facts = (user: UserDetails) =>
  h(
    "dl",
    { class: "facts" },
    fact("Name", user.name || "–"),
    fact("State", stateBadge(user)),
    user.role !== undefined && fact("Role", user.role),
    fact("Login methods", user.logins.join(", ") || "–"),
    fact("Signed up", dateTime(user.createdAt)),
    fact("Id", h("code", {}, user.id))
  )

const actions = ({ email, isBanned }: UserDetails, act: Act) => {
  if (act === undefined)
    return h("p", {}, muted("To ban, log out or call as a user, the dashboard needs allowEdits."))
  const ban = `Ban ${email}? This ends the user's sessions, and rejects logins and API keys.`
  return h(
    "div",
    { class: "tools" },
    confirmButton("Log out everywhere", `End all sessions of ${email}?`, () => act("logout")),
    isBanned ? button("Unban", () => act("unban")) : confirmButton("Ban", ban, () => act("ban"))
  )
}

const links = ({ id }: UserDetails, act: Act) =>
  h(
    "p",
    { class: "links" },
    act && link("Call as this user", href(["services"], { as: id })),
    link("Failures of this user", href(["failures"], { user: id })),
    link("Document", href(["data", "auth-user", id]))
  )

/** Absent if the accounts have no such thing. */
const listSection = <A extends { readonly id: string }>(
  { id, none, title }: { readonly id: string; readonly title: string; readonly none: string },
  items: ReadonlyArray<A> | undefined,
  columns: Readonly<Record<string, (item: A) => View>>
) => {
  if (items === undefined) return undefined
  const cellsOf = (item: A) =>
    Object.entries(columns).map(([label, view]) =>
      h("td", { "data-label": label || undefined }, view(item))
    )
  const rows = items.map((item) => h("tr", { key: item.id }, ...cellsOf(item)))
  return section(
    id,
    title,
    items.length >= itemsMax ? `only ${itemsMax} are shown` : "",
    rows.length === 0
      ? h("p", {}, muted(none))
      : scrollable(`Table of ${title}`, table(Object.keys(columns), rows))
  )
}

const lists = ({ apiKeys, email, organizations, sessions }: UserDetails, act: Act) => [
  listSection(
    { id: "organizations", title: "Organisations", none: "This user belongs to none." },
    organizations,
    {
      Name: ({ id, name }) => link(name || id, href(["data", "auth-organization", id])),
      Role: ({ role }) => role
    }
  ),
  listSection(
    { id: "sessions", title: "Sessions", none: "This user is not logged in." },
    sessions,
    {
      Began: ({ createdAt }) => dateTime(createdAt),
      Expires: ({ expiresAt }) => dateTime(expiresAt),
      From: ({ address }) => address ?? "–",
      Browser: ({ browser }) => h("span", { class: "browser" }, browser ?? "–"),
      ...(act && {
        "": ({ id }) =>
          confirmButton("Log out", `End this session of ${email}?`, () => act("logout", id))
      })
    }
  ),
  listSection({ id: "keys", title: "API keys", none: "This user has none." }, apiKeys, {
    Name: ({ id, name }) => link(name || id, href(["data", "auth-apikey", id])),
    State: ({ isEnabled }) => (isEnabled ? badge("enabled", "ok") : badge("disabled")),
    "Last used": ({ usedAt }) => dateTime(usedAt),
    Expires: ({ expiresAt }) => dateTime(expiresAt)
  })
]

const outcomes = {
  ban: (ended: string) => `Banned, and ended ${ended}.`,
  unban: () => "Unbanned. The user can log in again.",
  logout: (ended: string) => `Ended ${ended}.`
}

export const openAccount = (closed: AbortSignal) => {
  const loader = makeLoader<UserDetails>("user", closed)
  let last: { readonly id?: string; readonly done?: string; readonly error?: string } = {}

  const actOn =
    (id: string): Act =>
    async (action, session = "") => {
      last = {}
      try {
        const { ended } = await requestJson<{ ended: number }>(
          `user/${action}`,
          { user: id, ...(session && { session }) },
          { method: "POST" }
        )
        last = { id, done: outcomes[action](counted(ended, "session")) }
      } catch (error) {
        last = { id, error: (error as Error).message }
      }
      await loader.reload()
    }

  /** `name` is an id or an address. */
  return (name: string, allowsEdits: boolean): ReadonlyArray<View> => {
    const { error, value: user } = loader.read({ user: name })
    const back = h("p", { key: "back" }, link("← All accounts", href(["users"])))
    if (user === undefined)
      return [back, section("account", name, "", errorMessage(error?.message))]
    const act = allowsEdits ? actOn(user.id) : undefined
    const outcome = last.id === user.id ? last : {}
    return [
      back,
      section(
        "account",
        user.email || user.id,
        "",
        facts(user),
        links(user, act),
        actions(user, act),
        h("p", { role: "status" }, outcome.done),
        errorMessage(outcome.error ?? error?.message)
      ),
      ...lists(user, act)
    ]
  }
}
