// Helpers for every file at the border to JavaScript: reading values, exporting constants and throwing errors.
//
// The add-on is built without C++ exceptions: a function that has thrown into JavaScript returns at once.
//
// In a worker that is being terminated, every call that could run JavaScript returns an empty value, and a conversion
// of that aborts the process. So values are read with the functions below, and never with ToNumber and its like.
#pragma once

#include <napi.h>
#include <uv.h>

#include <cstdint>
#include <initializer_list>
#include <string>
#include <type_traits>

namespace millrace {

/** Returns -1 if the value is no number. */
inline int64_t integer_of(Napi::Value value) { return value.IsNumber() ? value.As<Napi::Number>().Int64Value() : -1; }

inline std::string text_of(Napi::Value value) { return value.IsString() ? value.As<Napi::String>().Utf8Value() : ""; }

inline bool is_true(Napi::Value value) { return value.IsBoolean() && value.As<Napi::Boolean>().Value(); }

/**
 * Every constructor asks this first: an object that could not be wrapped must start nothing, since nothing would end
 * it.
 */
inline bool is_terminating(const Napi::Reference<Napi::Object>& wrapped) { return wrapped.IsEmpty(); }

/**
 * Gives one object a method that knows its object. An ordinary method looks that up in each call, which took 3 % of the
 * CPU under a light load. So the methods of each tick are of this kind.
 */
template <auto Method, typename Wrapped>
void bind_method(Wrapped& wrapped, const char* name) {
  const auto call = [](napi_env env, napi_callback_info raw) -> napi_value {
    const Napi::CallbackInfo info(env, raw);
    Wrapped& self = *static_cast<Wrapped*>(info.Data());
    if constexpr (std::is_void_v<decltype((self.*Method)(info))>) {
      (self.*Method)(info);
      return nullptr;
    } else {
      return (self.*Method)(info);
    }
  };
  const napi_env env = wrapped.Env();
  const napi_value object = wrapped.Value();
  napi_value method;
  if (napi_create_function(env, name, NAPI_AUTO_LENGTH, call, &wrapped, &method) != napi_ok) return;
  // The method keeps its object alive, also where JavaScript holds only the method.
  const napi_property_descriptor owner{"owner", nullptr, nullptr, nullptr, nullptr, object, napi_default, nullptr};
  if (napi_define_properties(env, method, 1, &owner) == napi_ok) napi_set_named_property(env, object, name, method);
}

struct Constant {
  const char* name;
  int32_t value;
};

/**
 * Sets each constant on `exports.constants`, where src/base/native/load.ts compares it with
 * src/base/native/contract.ts.
 */
inline void export_constants(Napi::Object exports, std::initializer_list<Constant> constants) {
  Napi::Object table = exports.Get("constants").As<Napi::Object>();
  if (table.IsEmpty()) return;
  for (const Constant& constant : constants) table.Set(constant.name, constant.value);
}

/** Throws `{ code, errno, syscall }` as Node's own system errors have them; `error` is a positive errno. */
inline void throw_system_error(napi_env raw_env, const char* syscall, int error) {
  Napi::Env env(raw_env);
  const char* code = uv_err_name(-error);
  Napi::Error thrown = Napi::Error::New(env, std::string(syscall) + ": " + uv_strerror(-error) + " (" + code + ")");
  thrown.Set("code", Napi::String::New(env, code));
  thrown.Set("errno", Napi::Number::New(env, error));
  thrown.Set("syscall", Napi::String::New(env, syscall));
  thrown.ThrowAsJavaScriptException();
}

/** Throws a RangeError. The caller returns this function's result. */
inline Napi::Value throw_range_error(Napi::Env env, const char* why) {
  Napi::RangeError::New(env, why).ThrowAsJavaScriptException();
  return env.Undefined();
}

}  // namespace millrace
