// The step of a mirror's pass that reports whether the schemas of mirror topics would work in this cluster.
//
// A schema id is part of a record's bytes, which a mirror never changes. So schemas cannot be registered here under new
// ids. They are copied only if the registry's topic `_schemas` is itself mirrored. If it is not, registry-comparer.ts
// compares the two registries, and this file turns the differences into remarks. A remark of the kind `gap` refuses the
// promotion of its topics, and a `notice` only informs.
//
// Pure. source-sync.ts calls it in every pass.

import { TOPIC as SCHEMAS_TOPIC } from '../../../services/registry/schemas-topic.ts'
import { someOf } from '../../../services/transfer/report.ts'
import { findingsOf } from '../admin/mirrors.ts'
import { isCopying } from '../model/mirror.ts'
import { existsInSource, type PassContext } from './pass-context.ts'
import { NO_TOPIC, type RegistryDifferences } from './registry-comparer.ts'
import { ALL_TOPICS, type Remarks } from './remarks.ts'

const MISSING_SCHEMAS_ADVICE =
  'Add --schemas to `mirror start`, or --ignore-schemas if the clients keep another registry'
const UNREADABLE_REGISTRY =
  `the source shows the mirror's user no ${SCHEMAS_TOPIC} to read. ` +
  'Give it Read there, or add --ignore-schemas to `mirror start`'

/**
 * Returns whether `_schemas` is a working mirror of the source, so that every id arrives here by itself. A paused one
 * counts if it is among `topicsOfPass`, as in the rehearsal of a promotion that would copy its rest.
 */
export function areSchemasMirrored({ link, local, metadata }: PassContext, topicsOfPass: readonly string[]): boolean {
  const topic = local.view.topics.find(({ name, state }) => name === SCHEMAS_TOPIC && state.source === link.name)
  if (topic === undefined) return false

  const isIntact = existsInSource(topic, metadata) && findingsOf(topic).length === 0
  return isIntact && (isCopying(topic.state) || topicsOfPass.includes(SCHEMAS_TOPIC))
}

/**
 * Adds the remarks about the schemas of `topicNames`. `validatingNames` are those of the topics that have brokers
 * validate records against their schemas. `differences` is null if the registries were not compared.
 */
export function checkSchemas(
  context: PassContext,
  differences: RegistryDifferences | null,
  topicNames: readonly string[],
  validatingNames: readonly string[],
): void {
  checkBrokersCanValidate(context, validatingNames)
  if (differences === null) return

  checkSourceRegistryIsReadable(differences, validatingNames, context.remarks)
  remarkOnDifferingSubjects(differences, topicNames, context.remarks)
}

/** The validation config is copied like any other, and a broker without a registry would reject every record. */
function checkBrokersCanValidate({ link, local, remarks }: PassContext, validatingNames: readonly string[]): void {
  if (validatingNames.length === 0) return

  for (const [brokerId, broker] of local.view.brokers) {
    // A broker that has not responded does not tell.
    const lacksRegistry = 'hasRegistry' in broker && !broker.hasRegistry
    if (!lacksRegistry) continue

    const text =
      `these validate schemas, and would refuse every record, because broker ${brokerId} has no ` +
      `millrace.schema.registry.listener: ${someOf(validatingNames)}`
    remarks.add(link.ignoresSchemas ? 'notice' : 'gap', validatingNames, text)
    return
  }
}

/**
 * An unreadable registry refuses a promotion only if there is a sign that schemas are in use. Otherwise a mirror's user
 * with rights on just a few topics could never promote them.
 */
function checkSourceRegistryIsReadable(
  { access, hasLocalSchemas }: RegistryDifferences,
  validatingNames: readonly string[],
  remarks: Remarks,
): void {
  if (access === 'read') return

  const isRegistryInUse = access === 'denied' || (access === 'hidden' && hasLocalSchemas)
  if (isRegistryInUse) {
    remarks.add('gap', ALL_TOPICS, `schema ids cannot be checked, because ${UNREADABLE_REGISTRY}`)
  } else if (validatingNames.length > 0) {
    const text = `the schemas of ${someOf(validatingNames)} cannot follow, because ${UNREADABLE_REGISTRY}`
    remarks.add('gap', validatingNames, text)
  } else if (access === 'hidden') {
    remarks.add('notice', ALL_TOPICS, `schemas do not follow if there are any: ${UNREADABLE_REGISTRY}`)
  }
}

function remarkOnDifferingSubjects(
  differences: RegistryDifferences,
  topicNames: readonly string[],
  remarks: Remarks,
): void {
  for (const name of topicNames) {
    const subjects = differences.differingSubjectsOf(name)
    if (subjects.length === 0) continue

    const missingLine = `${name}: this cluster's registry lacks schemas of ${someOf(subjects)}. ${MISSING_SCHEMAS_ADVICE}`
    remarks.add('gap', [name], differences.conflictIn(name) ?? missingLine)
  }

  // It is unknown whether any mirror topic uses these subjects, so they refuse no promotion.
  const otherSubjects = differences.differingSubjectsOf(NO_TOPIC)
  if (otherSubjects.length > 0) {
    const text = `these subjects name no topic, and their schemas do not follow: ${someOf(otherSubjects)}`
    remarks.add('notice', ALL_TOPICS, `${text}. ${MISSING_SCHEMAS_ADVICE}`)
  }
}
