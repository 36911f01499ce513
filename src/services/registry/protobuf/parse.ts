// Parses a .proto file into a FileDescriptorProto, in protoc's order. Type names and options stay as they are written.
// Pure.
import { protobuf, wellKnown } from '../format/libraries.ts'
import { counted, step } from '../format/steps.ts'
import {
  camelCase,
  EDITIONS,
  type Element,
  ENUM_NUMBER_MAX,
  type Enum,
  FIELD_NUMBER_MAX,
  type Field,
  type File,
  LABELS,
  Label,
  type Message,
  type Option,
  SCALARS,
  Type,
  VISIBILITIES,
} from './descriptors.ts'
import { decimal, quoted, Tokens, unquoted } from './tokens.ts'

export interface WrittenOptions {
  /** The names of the messages around the element, each behind a dot. */
  readonly scope: string
  readonly list: Option[]
}

export class Parser {
  readonly #create = protobuf().create
  readonly #schemas = wellKnown()
  readonly file: File = this.#create(this.#schemas.FileDescriptorProtoSchema)
  readonly options = new Map<Element, WrittenOptions>()
  /** The entries that `map<…>` stands for, as against those that are written out. */
  readonly impliedEntries = new Set<Message>()
  readonly #tokens: Tokens
  #scope = ''

  constructor(text: string) {
    const tokens = new Tokens(text)
    const file = this.file
    this.#tokens = tokens
    if (tokens.next === 'syntax' || tokens.next === 'edition') this.#syntax()
    while (tokens.next !== '') {
      if (this.#common(file) || this.#definition(file, file.messageType)) continue
      if (tokens.accept('service')) this.#service()
      else if (tokens.accept('import')) this.#import()
      else if (file.package === '' && tokens.accept('package')) {
        file.package = tokens.dottedName()
        tokens.expect(';')
      } else tokens.expected('message, enum, service, extend, import or option')
    }
  }

  #syntax(): void {
    const tokens: Tokens = this.#tokens
    const keyword = tokens.take()
    tokens.expect('=')
    const name = tokens.bytes().toString()
    if (keyword === 'edition') {
      this.file.edition = EDITIONS.get(name) ?? tokens.fail(`the edition is not ${[...EDITIONS.keys()].join(' or ')}`)
      this.file.syntax = 'editions'
    } else if (name === 'proto3') this.file.syntax = name
    else if (name !== 'proto2') tokens.fail('the syntax is not proto2 or proto3')
    tokens.expect(';')
  }

  #import(): void {
    const tokens = this.#tokens
    const { dependency, publicDependency, weakDependency } = this.file
    if (tokens.accept('public')) publicDependency.push(dependency.length)
    else if (tokens.accept('weak')) weakDependency.push(dependency.length)
    dependency.push(tokens.bytes().toString())
    tokens.expect(';')
  }

  /** Reads an empty statement or an option, if one is next. */
  #common(element: Element): boolean {
    if (!this.#tokens.accept('option')) return this.#tokens.accept(';')
    this.#keep(element, [this.#option()])
    this.#tokens.expect(';')
    return true
  }

  #block(element: Element, statement: () => unknown): void {
    this.#tokens.expect('{')
    while (!this.#tokens.accept('}')) if (!this.#common(element)) statement()
  }

  /** Reads a message, an enum or extensions, if they are next. */
  #definition(parent: File | Message, messages: Message[]): boolean {
    const tokens = this.#tokens
    const hasVisibility = VISIBILITIES.includes(tokens.next) && /^(message|enum)$/.test(tokens.second())
    const visibility = hasVisibility ? { visibility: VISIBILITIES.indexOf(tokens.take()) } : {}
    if (tokens.accept('message')) messages.push(Object.assign(this.#message(tokens.name()), visibility))
    else if (tokens.accept('enum')) parent.enumType.push(Object.assign(this.#enum(), visibility))
    else if (tokens.accept('extend')) {
      const extendee = tokens.dottedName()
      this.#block(parent, () => parent.extension.push(Object.assign(this.#field(messages), { extendee })))
    } else return false
    return true
  }

  #message(name: string): Message {
    const tokens = this.#tokens
    const outer = this.#scope
    const message = this.#create(this.#schemas.DescriptorProtoSchema, { name })
    this.#scope += `.${name}`
    this.#block(message, () => {
      if (tokens.accept('oneof')) this.#oneof(message)
      else if (tokens.accept('extensions')) this.#extensionRanges(message)
      else if (tokens.accept('reserved')) {
        for (const { start, end } of this.#reserved(message, FIELD_NUMBER_MAX))
          message.reservedRange.push(
            this.#create(this.#schemas.DescriptorProto_ReservedRangeSchema, { start, end: end + 1 }),
          )
      } else if (!this.#definition(message, message.nestedType)) message.field.push(this.#field(message.nestedType))
    })
    this.#scope = outer
    const taken = new Set([...message.field, ...message.oneofDecl].map((each) => each.name))
    for (const field of message.field.filter(({ proto3Optional }) => proto3Optional)) {
      let name = field.name.replace(/^_?/, '_')
      while (taken.has(name)) name = counted(`X${name}`)
      taken.add(name)
      field.oneofIndex = message.oneofDecl.push(this.#create(this.#schemas.OneofDescriptorProtoSchema, { name })) - 1
    }
    return message
  }

  #oneof(message: Message): void {
    const oneof = this.#create(this.#schemas.OneofDescriptorProtoSchema, { name: this.#tokens.name() })
    const oneofIndex = message.oneofDecl.push(oneof) - 1
    this.#block(oneof, () => {
      const field = this.#field(message.nestedType)
      if (field.label !== Label.Optional || field.proto3Optional)
        this.#tokens.fail(`${field.name} is in a oneof, so it cannot have a label or be a map`)
      message.field.push(Object.assign(field, { oneofIndex }))
    })
  }

  /** A map or a group adds its message to `messages`. */
  #field(messages: Message[]): Field {
    const tokens = this.#tokens
    const label = LABELS.includes(tokens.next) ? LABELS.indexOf(tokens.take()) : 0
    const type = tokens.dottedName()
    const entry = type === 'map' && label === 0 && tokens.accept('<') ? this.#mapEntry() : null
    const name = tokens.name()
    tokens.expect('=')
    const field = this.#newField(type, name, tokens.integer())
    field.label = label || Label.Optional
    if (label === Label.Optional && this.file.syntax === 'proto3') field.proto3Optional = true
    this.#fieldOptions(field)
    if (entry !== null) {
      entry.name = `${camelCase(`_${name}`)}Entry`
      Object.assign(field, { label: Label.Repeated, typeName: entry.name })
      messages.push(entry)
      this.impliedEntries.add(entry)
    }
    if (type === 'group' && tokens.next === '{') {
      Object.assign(field, {
        name: name.toLowerCase(),
        jsonName: camelCase(name.toLowerCase()),
        type: Type.Group,
        typeName: name,
      })
      messages.push(this.#message(name))
    } else tokens.expect(';')
    return field
  }

  #newField(type: string, name: string, number: number): Field {
    // The library's `create` is slow with initial values, and a long history has many fields.
    const field = this.#create(this.#schemas.FieldDescriptorProtoSchema)
    field.name = name
    field.number = number
    field.label = Label.Optional
    field.jsonName = camelCase(name)
    if (SCALARS.includes(type)) field.type = SCALARS.indexOf(type)
    else field.typeName = type
    return field
  }

  #fieldOptions(field: Field): void {
    for (const { name, value } of this.#bracketed()) {
      if (name === 'json_name') field.jsonName = unquoted(value).toString()
      else if (name !== 'default') this.#keep(field, [{ name, value }])
      else {
        // Confluent's parser takes any default with or without quotes.
        const bytes = value.startsWith('"') ? unquoted(value) : Buffer.from(value)
        if (field.type === Type.String) field.defaultValue = bytes.toString()
        else if (field.type === Type.Bytes) field.defaultValue = quoted(bytes, false).slice(1, -1)
        else if (/^-?[\w.][\w.+-]*$/.test(`${bytes}`)) field.defaultValue = decimal(`${bytes}`) ?? `${bytes}`
        else this.#tokens.fail(`the default of ${field.name} has another type`)
      }
    }
  }

  #mapEntry(): Message {
    const tokens = this.#tokens
    if (!/^([su]?int|s?fixed)(32|64)$|^(bool|string)$/.test(tokens.next))
      tokens.expected('an integer type, bool or string')
    const key = this.#newField(tokens.take(), 'key', 1)
    tokens.expect(',')
    const value = this.#newField(tokens.dottedName(), 'value', 2)
    tokens.expect('>')
    return this.#create(this.#schemas.DescriptorProtoSchema, { field: [key, value], options: { mapEntry: true } })
  }

  #enum(): Enum {
    const tokens = this.#tokens
    const made = this.#create(this.#schemas.EnumDescriptorProtoSchema, { name: tokens.name() })
    this.#block(made, () => {
      if (tokens.accept('reserved')) {
        for (const range of this.#reserved(made, ENUM_NUMBER_MAX))
          made.reservedRange.push(this.#create(this.#schemas.EnumDescriptorProto_EnumReservedRangeSchema, range))
        return
      }
      const name = tokens.name()
      tokens.expect('=')
      made.value.push(this.#create(this.#schemas.EnumValueDescriptorProtoSchema, { name, number: tokens.integer() }))
      this.#keep(made.value.at(-1)!, this.#bracketed())
      tokens.expect(';')
    })
    return made
  }

  /** Keeps reserved names, and returns reserved numbers. */
  #reserved({ reservedName }: Message | Enum, max: number) {
    const tokens = this.#tokens
    const ranges = this.#list(() => {
      if (/^[-\d]/.test(tokens.next)) return [this.#range(max)]
      reservedName.push(tokens.isAtString ? `${tokens.bytes()}` : tokens.name())
      return []
    }).flat()
    tokens.expect(';')
    return ranges
  }

  #extensionRanges({ extensionRange }: Message): void {
    const ranges = this.#list(() => this.#range(FIELD_NUMBER_MAX))
    const options = this.#bracketed()
    for (const { start, end } of ranges) {
      extensionRange.push(this.#create(this.#schemas.DescriptorProto_ExtensionRangeSchema, { start, end: end + 1 }))
      this.#keep(extensionRange.at(-1)!, options)
    }
    this.#tokens.expect(';')
  }

  /** A range includes its end. */
  #range(max: number): { start: number; end: number } {
    const tokens = this.#tokens
    const start = tokens.integer()
    const end = !tokens.accept('to') ? start : tokens.accept('max') ? max : tokens.integer()
    return start <= end && end <= max ? { start, end } : tokens.fail(`${start} to ${end} is not a valid range`)
  }

  #service(): void {
    const tokens = this.#tokens
    const service = this.#create(this.#schemas.ServiceDescriptorProtoSchema, { name: tokens.name() })
    this.file.service.push(service)
    this.#block(service, () => {
      tokens.expect('rpc')
      const method = this.#create(this.#schemas.MethodDescriptorProtoSchema, { name: tokens.name() })
      service.method.push(method)
      tokens.expect('(')
      if (tokens.accept('stream')) method.clientStreaming = true
      method.inputType = tokens.dottedName()
      for (const token of [')', 'returns', '(']) tokens.expect(token)
      if (tokens.accept('stream')) method.serverStreaming = true
      method.outputType = tokens.dottedName()
      tokens.expect(')')
      if (!tokens.accept(';')) this.#block(method, () => tokens.expected('option'))
    })
  }

  #bracketed(): Option[] {
    if (!this.#tokens.accept('[')) return []
    const options = this.#list(() => this.#option())
    this.#tokens.expect(']')
    return options
  }

  #option(): Option {
    const tokens = this.#tokens
    const parts = this.#list(() => {
      if (!tokens.accept('(')) return tokens.name()
      const extension = tokens.dottedName()
      tokens.expect(')')
      return `(${extension})`
    }, '.')
    tokens.expect('=')
    return { name: parts.join('.'), value: tokens.constant() }
  }

  #keep(element: Element, options: readonly Option[]): void {
    if (options.length === 0) return
    for (const { name, value } of options) step(name.length + value.length)
    this.options.getOrInsertComputed(element, () => ({ scope: this.#scope, list: [] })).list.push(...options)
  }

  #list<Item>(read: () => Item, separator = ','): Item[] {
    const items = [read()]
    while (this.#tokens.accept(separator)) items.push(read())
    return items
  }
}
