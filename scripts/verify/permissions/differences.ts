// The responses that differ from Apache Kafka's, each with its reason. A pattern matches the line that the script prints.
export const DIFFERENCES: readonly { readonly line: RegExp; readonly reason: string }[] = []
