/** A form, which shows the error of its call or a result that is a text, and a menu. */
import { type ReactNode, useActionState } from "react"

export const Form = <Field extends string = never>(props: {
  label: string
  ask?: Array<Field>
  run: (values: Record<NoInfer<Field>, string>) => Promise<unknown>
}) => {
  const submit = (_: ReactNode, form: FormData): Promise<ReactNode> =>
    props.run(Object.fromEntries(form) as Record<Field, string>).then(
      (result) => typeof result === "string" && <output>{result}</output>,
      (failure) => <p role="alert">{(failure.error ?? failure).message}</p>
    )
  const [outcome, action] = useActionState(submit, null)
  return (
    <form action={action} aria-label={props.label}>
      {props.ask?.map((id) => (
        <input key={id} name={id} placeholder={id} type={/password|email/.exec(id)?.[0]} required />
      ))}
      <button>{props.label}</button>
      {outcome}
    </form>
  )
}

export const Menu = <A,>({ label, value, of, names, pick }: MenuProps<A>) => (
  <label>
    {label}
    <select value={of.indexOf(value)} onChange={({ target }) => pick(of[target.selectedIndex]!)}>
      {of.map((one, at) => (
        <option key={at} value={at} label={names?.[at] ?? String(one)} />
      ))}
    </select>
  </label>
)
type MenuProps<A> = {
  label: ReactNode
  value: A
  of: readonly A[]
  names?: string[]
  pick(_: A): void
}
