/** The client of better-auth, and a form to sign up or log in. */
import { createAuthClient } from "better-auth/react"
import { useState } from "react"

export const auth = createAuthClient()

export const Login = () => {
  const [isNew, setNew] = useState(true)
  const [problem, setProblem] = useState("")
  const submit = async (form: FormData) => {
    const account = Object.fromEntries(form) as { name: string; email: string; password: string }
    const { error } = await (isNew ? auth.signUp.email(account) : auth.signIn.email(account))
    setProblem(error ? (error.message ?? error.statusText) : "")
  }
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault()
        submit(new FormData(event.currentTarget)).catch(({ message }) => setProblem(message))
      }}
    >
      {isNew && <input name="name" placeholder="name" required maxLength={40} />}
      <input name="email" placeholder="email" type="email" required />
      <input name="password" placeholder="password" type="password" required minLength={8} />
      <button>{isNew ? "Sign up" : "Log in"}</button>
      <button type="button" onClick={() => setNew(!isNew)}>
        {isNew ? "I have an account" : "I am new"}
      </button>
      <p role="alert">{problem}</p>
    </form>
  )
}
