/** The page Users: the list of accounts with its search, and in development the mails. `#/users/ID` is one account. */
import type { UserSummary } from "../protocol/api.ts"
import { h, type View } from "./dom.ts"
import { dateTime } from "./format.ts"
import { href, navigate, type OpenPage } from "./router.ts"
import { openAccount, stateBadge } from "./usersAccount.ts"
import { codeOf, type Loaded, makeLoader } from "./usersLoader.ts"
import { openMails } from "./usersMails.ts"
import {
  cell,
  empty,
  errorMessage,
  form,
  link,
  muted,
  pager,
  scrollable,
  section,
  table
} from "./widgets.ts"

interface Found {
  readonly users: ReadonlyArray<UserSummary>
  readonly next?: string
}

const noAccounts = () =>
  empty(
    "This program has no accounts",
    "To let people sign up, give ",
    h("code", {}, "App.make"),
    " the option ",
    h("code", {}, "accounts: BetterAuth.make(Me, { … })"),
    ". The guide “Accounts” shows how."
  )

const searchForm = (search: string) =>
  form(
    (data) => navigate(["users"], { search: String(data.get("search")).trim() }),
    h(
      "label",
      {},
      "Id, email prefix, or name",
      h("input", {
        type: "search",
        name: "search",
        maxlength: 256,
        value: search
      })
    ),
    h("button", { type: "submit" }, "Search")
  )

const row = (user: UserSummary) =>
  h(
    "tr",
    { key: user.id },
    cell(link(user.email || user.id, href(["users", user.id]))),
    h("td", { class: "name" }, user.name),
    cell(stateBadge(user)),
    cell(muted(dateTime(user.createdAt)))
  )

const results = ({ value }: Loaded<Found>, search: string): View => {
  if (value === undefined) return undefined
  if (value.users.length > 0)
    return scrollable(
      "Table of accounts",
      table(["Address", "Name", "State", "Signed up"], value.users.map(row))
    )
  return search === ""
    ? empty(
        "Nobody has signed up yet",
        "Sign up in your application, and the account appears here."
      )
    : empty(
        "No account matches",
        "Enter a full id, the start of an email address, or part of a name."
      )
}

export const openUsers: OpenPage = (closed) => {
  const list = makeLoader<Found>("users", closed)
  const [account, mails] = [openAccount(closed), openMails(closed)]
  let hasLoaded = false
  let paging = { search: "", cursors: [""] as ReadonlyArray<string> }

  const listView = (search: string): ReadonlyArray<View> => {
    if (paging.search !== search) {
      paging = { search, cursors: [""] }
      // The attribute is only a field's first value, and after Back the field must follow the address.
      const field = document.querySelector<HTMLInputElement>("#accounts input")
      if (field) field.value = search
    }
    const loaded = list.read({ search, cursor: paging.cursors.at(-1)! })
    if (codeOf(loaded.error) === "NoAccounts")
      return [section("accounts", "Accounts", "", noAccounts())]
    hasLoaded ||= loaded.value !== undefined
    const turn = (cursors: ReadonlyArray<string>) => (paging = { search, cursors })
    return [
      section(
        "accounts",
        "Accounts",
        search === "" ? "newest first" : "",
        searchForm(search),
        errorMessage(loaded.error?.message),
        results(loaded, search),
        pager(paging.cursors, loaded.value?.next, turn)
      ),
      hasLoaded && mails()
    ]
  }

  return {
    view: (status, { path: [user], query }) =>
      user ? account(user, status.allowsEdits) : listView(query.get("search") ?? "")
  }
}
