# Adds a precompiled header to the Makefile that node-gyp generates, because gyp supports them only on macOS and Windows.
# Parsing napi.h takes longer than compiling most of the sources. scripts/build-native.mjs runs make in build/ with both files.
#
# OBJS and GYP_CXXFLAGS come from the generated Makefile. The header inherits the flags of the objects that need it, and a
# compiler uses a precompiled header only if those are the same.
$(OBJS): | precompiled.h.gch
$(OBJS): private CXXFLAGS.target += -include precompiled.h

# The compiler looks for the precompiled header beside its source, and native/ must stay as it is.
precompiled.h.gch:
	@cp ../native/precompiled.h precompiled.h
	@$(CXX.target) -x c++-header -o $@ precompiled.h $(GYP_CXXFLAGS) $(CXXFLAGS.target)
