// UnregisterController (key 94), version 0: removes the registration of a controller that will not return. Runs on the
// control thread.
import { Operation } from '../../base/model/acl.ts'
import { unregisterControllerCodec } from '../../base/wire/generated/94-unregister-controller.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const unregisterController = defineControlApi(
  unregisterControllerCodec,
  async (request, context) => errorFields((await context.submit('unregister-controller', request)).error),
  { clusterOperation: Operation.Alter, errorResponse: errorFields },
)
