// The files that a schema may import without a reference, besides google/protobuf/, which the library has. Pure.

/** Numbers the fields from 1. */
function message(name: string, fields: string, rest = ''): string {
  return `message ${name} { ${fields
    .split(',')
    .map((field, i) => `${field} = ${i + 1};`)
    .join('')} ${rest} }`
}

function enumeration(name: string, values: string): string {
  return `enum ${name} { ${values
    .split(' ')
    .map((value, i) => `${value} = ${i};`)
    .join(' ')} }`
}

function file(inPackage: string, body: string, imported?: string): string {
  return `syntax = "proto3"; package ${inPackage}; ${imported ? `import "google/protobuf/${imported}.proto";` : ''} ${body}`
}

const DATE = 'int32 year, int32 month, int32 day'
const TIME = 'int32 hours, int32 minutes, int32 seconds, int32 nanos'
const MONTHS = 'JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER'

const GOOGLE_TYPES: Readonly<Record<string, readonly [body: string, imported?: string]>> = {
  calendar_period: [
    enumeration('CalendarPeriod', 'CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR'),
  ],
  color: [message('Color', 'float red, float green, float blue, google.protobuf.FloatValue alpha'), 'wrappers'],
  date: [message('Date', DATE)],
  datetime: [
    message(
      'DateTime',
      `${DATE}, ${TIME}`,
      'oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }',
    ) + message('TimeZone', 'string id, string version'),
    'duration',
  ],
  dayofweek: [
    enumeration('DayOfWeek', 'DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY'),
  ],
  decimal: [message('Decimal', 'string value')],
  expr: [message('Expr', 'string expression, string title, string description, string location')],
  fraction: [message('Fraction', 'int64 numerator, int64 denominator')],
  interval: [
    message('Interval', 'google.protobuf.Timestamp start_time, google.protobuf.Timestamp end_time'),
    'timestamp',
  ],
  latlng: [message('LatLng', 'double latitude, double longitude')],
  localized_text: [message('LocalizedText', 'string text, string language_code')],
  money: [message('Money', 'string currency_code, int64 units, int32 nanos')],
  month: [enumeration('Month', `MONTH_UNSPECIFIED ${MONTHS}`)],
  phone_number: [
    `message PhoneNumber { oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3;
      ${message('ShortCode', 'string region_code, string number')} }`,
  ],
  postal_address: [
    message(
      'PostalAddress',
      `int32 revision, string region_code, string language_code, string postal_code, string sorting_code, string administrative_area,
      string locality, string sublocality, repeated string address_lines, repeated string recipients, string organization`,
    ),
  ],
  quaternion: [message('Quaternion', 'double x, double y, double z, double w')],
  timeofday: [message('TimeOfDay', TIME)],
}

const DECIMAL = file('confluent.type', message('Decimal', 'bytes value, uint32 precision, int32 scale'))
const META =
  message('Meta', 'string doc', 'map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4;') +
  message('Rule', 'string name, string doc, string expr, string sql')
const META_OPTIONS = Object.entries({
  File: 'file',
  Message: 'message',
  Field: 'field',
  Enum: 'enum',
  EnumValue: 'enum_value',
}).map(([element, name]) => `extend google.protobuf.${element}Options { Meta ${name}_meta = 1088; }`)

export const META_FILE = 'confluent/meta.proto'

export const BUILT_IN: ReadonlyMap<string, string> = new Map([
  ...Object.entries(GOOGLE_TYPES).map(
    ([name, parts]) => [`google/type/${name}.proto`, file('google.type', ...parts)] as const,
  ),
  [META_FILE, file('confluent', META + META_OPTIONS.join(''), 'descriptor')],
  ['confluent/type/variant.proto', file('confluent.type', message('Variant', 'bytes metadata, bytes value'))],
  // Confluent's clients disagree on this path.
  ['confluent/type/decimal.proto', DECIMAL],
  ['confluent/types/decimal.proto', DECIMAL],
])
