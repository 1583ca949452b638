/** Logging in and out. Neither changes the address, so a link leads to its page after a login (DA25). */
import { h } from "./dom.ts"
import { token } from "./http.ts"
import { pollUntilUnauthorized } from "./poll.ts"
import { errorMessage, form } from "./widgets.ts"

const logIn = (data: FormData) => {
  token.set(String(data.get("token")))
  void pollUntilUnauthorized()
}

export const logOut = () => {
  token.clear()
  location.reload()
}

export const loginView = () =>
  h(
    "main",
    { key: "login", id: "login" },
    h("h1", {}, "Log in to the dashboard"),
    form(
      logIn,
      h(
        "label",
        {},
        "Token",
        h("input", {
          name: "token",
          type: "password",
          autocomplete: "current-password",
          required: true,
          autofocus: true
        })
      ),
      h("button", { class: "primary" }, "Log in")
    ),
    token.get() !== null &&
      errorMessage("Invalid token. Use the token that the dashboard was started with.")
  )

/**
 * `distri dashboard` puts the token into the fragment of its link, which is never sent to a server. Replaces
 * such a fragment with `fragment`, and returns whether there was one.
 */
export const takeTokenFromLink = (fragment = "") => {
  if (location.hash.startsWith("#/")) return false
  const linkToken = new URLSearchParams(location.hash.slice(1)).get("token")
  if (linkToken === null) return false
  token.set(linkToken)
  history.replaceState(null, "", location.pathname + fragment)
  return true
}
