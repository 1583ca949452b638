/** The client of better-auth, a form to sign up or log in, and a button to log out. */
import { createAuthClient } from "better-auth/react"
import { useState } from "react"

export const auth = createAuthClient()

const unreachable = "The server is not available. Try again."

/** Why a request has failed, or an empty string. Drops a field's path, as in "[body.email] Invalid email address". */
const problemOf = (request: Promise<{ error: { message?: string | undefined } | null }>) =>
  request.then(
    ({ error }) => (error ? (error.message?.replace(/^\[.*?\] /, "") ?? unreachable) : ""),
    () => unreachable
  )

export const Login = () => {
  const [isNew, setNew] = useState(true)
  const [problem, setProblem] = useState("")
  const submit = async (form: FormData) => {
    const account = Object.fromEntries(form) as { name: string; email: string; password: string }
    if (!isNew) return problemOf(auth.signIn.email(account))
    const name = account.name.trim()
    return name ? problemOf(auth.signUp.email({ ...account, name })) : "Enter your name."
  }
  const switchForm = () => {
    setNew(!isNew)
    setProblem("")
  }
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault()
        void submit(new FormData(event.currentTarget)).then(setProblem)
      }}
    >
      {isNew && <input name="name" placeholder="name" required maxLength={40} />}
      <input name="email" placeholder="email" type="email" required />
      <input name="password" placeholder="password" type="password" required minLength={8} />
      <button>{isNew ? "Sign up" : "Log in"}</button>
      <button type="button" onClick={switchForm}>
        {isNew ? "I have an account" : "I am new"}
      </button>
      <p role="alert">{problem}</p>
    </form>
  )
}

export const Logout = () => {
  const [problem, setProblem] = useState("")
  return (
    <>
      <button onClick={() => problemOf(auth.signOut()).then(setProblem)}>Log out</button>
      {problem && <p role="alert">{problem}</p>}
    </>
  )
}
