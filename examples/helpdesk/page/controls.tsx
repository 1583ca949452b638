/** A form, which shows the error of its call or a result that is a text, and a menu. */
import { type ReactNode, useActionState } from "react"

type Values<Field extends string> = { [F in Field]: F extends "file" ? File : string }
const typeOf = (field: string) => /password|email|file/.exec(field)?.[0]

export const Form = <Field extends string = never>(props: {
  label: string
  ask?: Array<Field>
  run: (values: Values<NoInfer<Field>>) => Promise<unknown>
  edit?: (text: string) => void
}) => {
  const submit = (_: ReactNode, form: FormData): Promise<ReactNode> =>
    props.run(Object.fromEntries(form) as Values<Field>).then(
      (result) => typeof result === "string" && <output>{result}</output>,
      (failure) => <p role="alert">{(failure.error ?? failure).message}</p>
    )
  const [outcome, action] = useActionState(submit, null)
  const edit = ({ target }: { target: object }) => props.edit?.(Object(target).value ?? "")
  return (
    <form action={action} onInput={edit} onSubmit={edit} aria-label={props.label}>
      {props.ask?.map((id) => (
        <input key={id} name={id} placeholder={id} type={typeOf(id)} required />
      ))}
      <button>{props.label}</button>
      {outcome}
    </form>
  )
}

type Props<A> = { label: ReactNode; value: A; of: readonly A[]; names?: string[]; pick(_: A): void }
export const Menu = <A,>({ label, value, of, names, pick }: Props<A>) => (
  <label>
    {label}
    <select value={of.indexOf(value)} onChange={({ target }) => pick(of[target.selectedIndex]!)}>
      {of.map((one, at) => (
        <option key={at} value={at} label={names?.[at] ?? String(one)} />
      ))}
    </select>
  </label>
)
