/** Signing up, signing in, and writing an article. */
import { useMutation } from "distri/react"
import type { ComponentProps, ReactNode } from "react"
import { CreateArticle, Login, Register } from "../api.ts"
import { Problem } from "./parts.tsx"

type OnToken = { onToken: (token: string) => void }

export const SignUp = ({ onToken }: OnToken) => {
  const { mutate, ...state } = useMutation(Register)
  const submit = async ({ email = "", password = "", username = "" }: Values) => {
    onToken((await mutate({ user: { email, password, username } })).user.token)
    location.assign("#/")
  }
  return (
    <Form title="Sign up" onSubmit={submit} {...state}>
      <Field label="Username" name="username" autoComplete="username" />
      <Field label="Email" name="email" type="email" />
      <Field label="Password" name="password" type="password" autoComplete="new-password" />
    </Form>
  )
}

export const SignIn = ({ onToken }: OnToken) => {
  const { mutate, ...state } = useMutation(Login)
  const submit = async ({ email = "", password = "" }: Values) =>
    onToken((await mutate({ user: { email, password } })).user.token)
  return (
    <Form title="Sign in" onSubmit={submit} {...state}>
      <Field label="Email" name="email" type="email" />
      <Field label="Password" name="password" type="password" autoComplete="current-password" />
    </Form>
  )
}

export const Editor = () => {
  const { mutate, ...state } = useMutation(CreateArticle)
  const submit = async ({ body = "", description = "", tags = "", title = "" }: Values) => {
    const tagList = tags.match(/[^\s,]+/g) ?? []
    const { article } = await mutate({ article: { title, description, body, tagList } })
    location.assign(`#/article/${article.slug}`)
  }
  return (
    <Form title="New article" action="Publish" onSubmit={submit} {...state}>
      <Field label="Title" name="title" />
      <Field label="Summary" name="description" />
      <label>
        Text
        <textarea name="body" rows={8} required />
      </label>
      <Field label="Tags" name="tags" required={false} placeholder="raft databases" />
    </Form>
  )
}

type Values = Partial<Record<string, string>>

const Form = (props: {
  title: string
  action?: string
  onSubmit: (values: Values) => Promise<void>
  pending: boolean
  error: Error | undefined
  children: ReactNode
}) => (
  <form
    className="card narrow fields"
    onSubmit={(event) => {
      event.preventDefault()
      // A failure comes back as `error`.
      props
        .onSubmit(Object.fromEntries(new FormData(event.currentTarget)) as Values)
        .catch(() => {})
    }}
  >
    <h1>{props.title}</h1>
    {props.children}
    <Problem error={props.error} />
    <button className="primary" disabled={props.pending}>
      {props.action ?? props.title}
    </button>
  </form>
)

const Field = ({ label, ...input }: { label: string } & ComponentProps<"input">) => (
  <label>
    {label}
    <input required {...input} />
  </label>
)
