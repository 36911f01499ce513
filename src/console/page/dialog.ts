// A modal form that stays until it is submitted or cancelled.
import { ApiError } from './api.ts'
import { button, element, fill } from './dom.ts'

export interface Field {
  readonly name: string
  readonly text: string
  readonly value?: string
  readonly type?: 'text' | 'number' | 'password' | 'lines'
  readonly isRequired?: boolean
  /** With choices, the field is a drop-down list. */
  readonly choices?: readonly string[]
}

export interface DialogOptions {
  readonly title: string
  readonly text?: string
  readonly fields: readonly Field[]
  readonly submitText: string
  readonly isDangerous?: boolean
  /** If it rejects, the dialog stays open and shows the reason. */
  onDone(values: Readonly<Record<string, string>>): Promise<void>
}

export function openDialog({ title, text, fields, submitText, isDangerous = false, onDone }: DialogOptions): void {
  const inputs = fields.map(({ name, value = '', type = 'text', isRequired = false, choices }) => {
    if (type === 'lines') return element('textarea', { name, rows: '4', spellcheck: 'false' })
    const input =
      choices === undefined
        ? element('input', {
            name,
            type,
            required: isRequired,
            autocomplete: 'off',
            min: type === 'number' ? '0' : null,
          })
        : element('select', { name }, ...choices.map((choice) => element('option', { value: choice }, choice)))
    if (value !== '') input.value = value
    return input
  })
  const problem = element('p', { class: 'ill', role: 'alert' })
  const submit = element('button', { type: 'submit', class: isDangerous ? 'danger' : 'main' }, submitText)
  const form = element(
    'form',
    {},
    element('h2', {}, title),
    text === undefined ? null : element('p', {}, text),
    ...fields.map(({ text }, i) => element('label', {}, element('span', {}, text), inputs[i]!)),
    problem,
    element(
      'div',
      { class: 'answers' },
      button('Cancel', () => dialog.close()),
      submit,
    ),
  )
  const dialog = element('dialog', {}, form)
  dialog.addEventListener('close', () => dialog.remove())
  form.addEventListener('submit', async (event) => {
    event.preventDefault()
    submit.disabled = true
    try {
      await onDone(Object.fromEntries(inputs.map(({ name, value }) => [name, value])))
      dialog.close()
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      fill(problem, error.message)
    } finally {
      submit.disabled = false
    }
  })
  document.body.append(dialog)
  dialog.showModal()
}
