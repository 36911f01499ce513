// The responses that differ from Apache Kafka's, each with its reason. A pattern matches the line that the script
// prints.
export const DIFFERENCES: readonly { readonly line: RegExp; readonly reason: string }[] = [
  {
    line: /^Metadata that creates, .*Kafka \[UnknownTopicOrPartition named\], millrace \[named\]$/,
    reason: 'millrace responds once it has created the topic, and Kafka makes the client ask again',
  },
  {
    line: /^DescribeUserScramCredentials, .*millrace \[ClusterAuthorizationFailed named\]$/,
    reason: "millrace repeats the request's user beside the error, and Kafka leaves the name empty",
  },
  {
    line: /^Describe(UserScramCredentials|DelegationToken) at the controller, .*Kafka \[UnknownServerError\]/,
    reason:
      "Kafka's controller advertises these APIs and has no handler for them; millrace's responds as a broker does",
  },
]
