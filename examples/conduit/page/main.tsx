/** The login, the navigation, and the state of the connection. */
import { DistriProvider, skip, useConnection, useLive } from "distri/react"
import { StrictMode, useEffect, useState, useSyncExternalStore } from "react"
import { createRoot } from "react-dom/client"
import { GetUser } from "../api.ts"
import { Article } from "./Article.tsx"
import { Editor, SignIn, SignUp } from "./forms.tsx"
import { Home } from "./Home.tsx"
import { Avatar, Username } from "./parts.tsx"

/** The token belongs to the tab, so two tabs can be two users. */
const App = () => {
  const [token, setToken] = useState(sessionStorage.getItem("token") ?? "")
  useEffect(() => sessionStorage.setItem("token", token), [token])
  return (
    <DistriProvider token={token}>
      <Site isSignedIn={token !== ""} onToken={setToken} />
    </DistriProvider>
  )
}

const Site = (props: { isSignedIn: boolean; onToken: (token: string) => void }) => {
  const { isSignedIn, onToken } = props
  const account = useLive(GetUser, isSignedIn ? undefined : skip)
  const username = account.value?.user.username
  const hasExpired = ["NotAuthorized", "Unauthorized"].includes(account.error?._tag ?? "")
  useEffect(() => void (hasExpired && onToken("")), [hasExpired, onToken])
  const [, page, argument = ""] = useHash().split("/").map(decodeURIComponent)

  const content = () => {
    if (page === "article") return <Article key={argument} slug={argument} />
    if (page === "tag") return <Home key={`tag ${argument}`} tag={argument} />
    if (page === "signup") return <SignUp onToken={onToken} />
    if (page !== "signin" && page !== "write" && page !== "feed") return <Home />
    if (!isSignedIn) return <SignIn onToken={onToken} />
    return page === "write" ? <Editor /> : <Home key="feed" isFeed />
  }
  return (
    <Username value={username}>
      <header>
        <a className="brand" href="#/">
          conduit
        </a>
        <Connection />
        <nav>
          {isSignedIn ? (
            <>
              <a href="#/write">New article</a>
              <a href="#/" onClick={() => onToken("")}>
                Sign out
              </a>
              {username && <Avatar name={username} />}
            </>
          ) : (
            <>
              <a href="#/signin">Sign in</a>
              <a href="#/signup">Sign up</a>
            </>
          )}
        </nav>
      </header>
      <main>{content()}</main>
    </Username>
  )
}

const Connection = () => {
  const state = useConnection()
  const labels = { connected: "Live", connecting: "Connecting…", stalled: "Waiting for the cloud…" }
  return <output className={`connection ${state}`}>{labels[state]}</output>
}

const onHashChange = (listener: () => void) => {
  addEventListener("hashchange", listener)
  return () => removeEventListener("hashchange", listener)
}
const useHash = () => useSyncExternalStore(onHashChange, () => location.hash)

createRoot(document.getElementById("root")!).render(
  <StrictMode>
    <App />
  </StrictMode>
)
