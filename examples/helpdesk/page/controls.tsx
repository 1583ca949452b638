/** A form, which shows the error of its call or a result that is a text, and a menu. */
import { type ReactNode, useActionState } from "react"

type Values<Field extends string> = { [F in Field]: F extends "file" ? File : string }

/** An input's type follows from its name. */
const typeOf = (field: string) => /password|email|file/.exec(field)?.[0]

export const Form = <Field extends string = never>(props: {
  label: string
  /** The names of its inputs. */
  ask?: Array<Field>
  run: (values: Values<NoInfer<Field>>) => Promise<unknown>
  /** Gets the text of an input as it changes, and "" when the form is sent. */
  edit?: (text: string) => void
}) => {
  const submit = (_: ReactNode, form: FormData): Promise<ReactNode> =>
    props.run(Object.fromEntries(form) as Values<Field>).then(
      (result) => typeof result === "string" && <output>{result}</output>,
      (failure) => <p role="alert">{(failure.error ?? failure).message}</p>
    )
  // React clears the inputs when the action ends, so text that is typed meanwhile would be lost.
  const [outcome, action, isPending] = useActionState(submit, null)
  const edit = ({ target }: { target: object }) => props.edit?.(Object(target).value ?? "")
  return (
    <form action={action} onInput={edit} onSubmit={edit} aria-label={props.label}>
      {props.ask?.map((id) => (
        <input
          key={id}
          name={id}
          placeholder={id}
          type={typeOf(id)}
          readOnly={isPending}
          required
        />
      ))}
      <button>{props.label}</button>
      {outcome}
    </form>
  )
}

interface MenuProps<A> {
  label: ReactNode
  value: A
  /** The choices. */
  of: ReadonlyArray<A>
  /** What the menu shows for each choice. By default, that is the choice itself. */
  names?: ReadonlyArray<string>
  pick(choice: A): void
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
