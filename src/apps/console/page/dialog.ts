// A modal form that stays until it is submitted or cancelled.
import { ApiError } from './api.ts'
import { button, element, fill } from './dom.ts'

export interface Field {
  readonly name: string
  readonly text: string
  readonly value?: string
  readonly type?: 'text' | 'number' | 'password' | 'lines' | 'datetime-local'
  readonly isRequired?: boolean
  /** With choices, the field is a drop-down list. */
  readonly choices?: readonly string[]
  /** Without it the field is always shown. */
  readonly isShown?: (values: Readonly<Record<string, string>>) => boolean
}

export interface DialogOptions {
  readonly title: string
  readonly text?: string
  /** It is shown below the text. */
  readonly detail?: HTMLElement
  readonly fields: readonly Field[]
  readonly submitText: string
  readonly isDangerous?: boolean
  /** If it rejects, the dialog stays open and shows the reason. */
  // biome-ignore lint/suspicious/noConfusingVoidType: most dialogs have no next one, and return nothing.
  onDone(values: Readonly<Record<string, string>>): Promise<DialogOptions | void>
}

export function openDialog({
  title,
  text,
  detail,
  fields,
  submitText,
  isDangerous = false,
  onDone,
}: DialogOptions): void {
  const inputs = fields.map(({ name, value = '', type = 'text', isRequired = false, choices }) => {
    if (type === 'lines') return element('textarea', { name, rows: '4', spellcheck: 'false' })
    const input =
      choices === undefined
        ? element('input', {
            name,
            type,
            required: isRequired,
            autocomplete: type === 'password' ? 'new-password' : 'off',
            step: type === 'datetime-local' ? '1' : null,
            min: type === 'number' ? '0' : null,
          })
        : element('select', { name }, ...choices.map((choice) => element('option', { value: choice }, choice)))
    if (value !== '') input.value = value
    return input
  })
  const labels = fields.map(({ text }, i) => element('label', {}, element('span', {}, text), inputs[i]!))
  const valuesOf = () => Object.fromEntries(inputs.map(({ name, value }) => [name, value]))
  const showFields = () => {
    for (const [i, { isShown }] of fields.entries()) {
      labels[i]!.hidden = isShown?.(valuesOf()) === false
      inputs[i]!.disabled = labels[i]!.hidden
    }
  }
  const problem = element('p', { class: 'ill', role: 'alert' })
  const submit = element('button', { type: 'submit', class: isDangerous ? 'danger' : 'main' }, submitText)
  const form = element(
    'form',
    {},
    element('h2', {}, title),
    text === undefined ? null : element('p', {}, text),
    detail ?? null,
    ...labels,
    problem,
    element(
      'div',
      { class: 'answers' },
      button('Cancel', () => dialog.close()),
      submit,
    ),
  )
  const dialog = element('dialog', { 'aria-label': title }, form)
  dialog.addEventListener('close', () => dialog.remove())
  form.addEventListener('change', showFields)
  form.addEventListener('submit', async (event) => {
    event.preventDefault()
    // A disabled button would lose the focus.
    if (submit.ariaDisabled === 'true') return
    submit.ariaDisabled = 'true'
    try {
      const next = await onDone(valuesOf())
      const wasOpen = dialog.open
      dialog.close()
      if (next && wasOpen) openDialog(next)
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      fill(problem, error.message)
    } finally {
      submit.ariaDisabled = null
    }
  })
  showFields()
  document.body.append(dialog)
  dialog.showModal()
}
