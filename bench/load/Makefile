# Builds the load generator, the null broker and the bare write loops. It needs only make and the system's C++ compiler, as the
# add-on does, and downloads nothing.
#
#   make -C bench/load
# The path is absolute, so that the dependency files are valid from any working directory.
OUT := $(abspath ../../build/load)
CXX ?= g++
CXXFLAGS ?= -O2
FLAGS = -std=c++23 -Wall -Wextra -pthread -MMD -MP

SHARED = batch connection crc32c kafka
LOAD = load client cluster consumer histogram options producer report socket tally verification worker
NULL_BROKER = null_broker null_responses null_server memory_log page_cache_log sink
SYNC_LOOP = sync_loop histogram

all: $(OUT)/load $(OUT)/null-broker $(OUT)/sync-loop $(OUT)/write-loop

$(OUT)/load: $(SHARED:%=$(OUT)/%.o) $(LOAD:%=$(OUT)/%.o)
	$(CXX) $(CXXFLAGS) -pthread -o $@ $^

$(OUT)/null-broker: $(SHARED:%=$(OUT)/%.o) $(NULL_BROKER:%=$(OUT)/%.o)
	$(CXX) $(CXXFLAGS) -pthread -o $@ $^

$(OUT)/sync-loop: $(SYNC_LOOP:%=$(OUT)/%.o)
	$(CXX) $(CXXFLAGS) -pthread -o $@ $^

$(OUT)/write-loop: $(OUT)/write_loop.o
	$(CXX) $(CXXFLAGS) -o $@ $^

$(OUT)/%.o: %.cc Makefile
	@mkdir -p $(OUT)
	$(CXX) $(CXXFLAGS) $(FLAGS) -c -o $@ $<

-include $(wildcard $(OUT)/*.d)
.PHONY: all
