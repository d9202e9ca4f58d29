"""Replaces functions of other modules, including those written in C."""

from __future__ import annotations

import functools
import gc
import sys
from types import BuiltinFunctionType, MethodType

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Container
    from types import FrameType
    from typing import Any

CO_VARARGS = 4


class Builtin:
    """Like a function in C, it does not become a method when a class stores it."""

    __slots__ = ("__call__", "__dict__", "__weakref__")
    __call__: Callable[..., Any]
    __name__: str

    def __init__(self, original: Any, function: Callable[..., Any], module: str) -> None:
        self.__call__ = function
        functools.update_wrapper(self, original)
        self.__module__ = module

    def __reduce__(self) -> str:
        return self.__name__

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        """Tools such as pyfakefs find the functions to replace with `inspect.isbuiltin`."""
        return BuiltinFunctionType

    def __getattr__(self, name: str) -> Any:
        return getattr(self.__wrapped__, name)


class BuiltinClassMethod:
    """Like a class method in C, every pickler stores it by its name and not with its code."""

    __slots__ = ("__call__", "__dict__", "__weakref__")
    __call__: Callable[..., Any]
    __name__: str

    def __init__(self, owner: type, function: Callable[..., Any]) -> None:
        self.owner, self.__call__ = owner, function
        functools.update_wrapper(self, function)

    def __get__(self, instance: object, cls: type | None = None) -> MethodType:
        return MethodType(self, cls or type(instance))

    def __reduce__(self) -> tuple[Any, ...]:
        return __import__("inspect").getattr_static, (self.owner, self.__name__)


class ModuleProxy:
    """A module with some other attributes, for one of the modules that import it."""

    def __init__(self, module: Any, **attributes: Any) -> None:
        self._module = module
        vars(self).update(attributes)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._module, name)


def set_attribute(owner: Any, name: str, value: Any) -> None:
    """Also changes an immutable type. A subclass in its place would break exact type checks."""
    try:
        setattr(owner, name, value)
    except TypeError:
        gc.get_referents(vars(owner))[0][name] = value
        (getattr(sys, "_clear_internal_caches", None) or sys._clear_type_cache)()


def require(owner: Any, *names: str) -> None:
    """Raises now if an internal is missing, and not later within a call of the application."""
    for name in names:
        getattr(owner, name)


def require_same_parameters(original: Any, wrapper: Any) -> None:
    theirs, own = getattr(original, "__code__", None), wrapper.__code__
    if theirs is None or (theirs.co_flags | own.co_flags) & CO_VARARGS:
        return
    if theirs.co_argcount + theirs.co_kwonlyargcount != own.co_argcount - 1:
        raise TypeError(f"{original.__name__} has other parameters")


def wrap(owner: Any, *names: str) -> Callable[[Callable[..., Any]], None]:
    """Decorates the replacement of each function. It gets the original first.

    A public function may be absent, as on some platforms. A private one has to exist, and to fit.
    """

    def replace(name: str, wrapper: Callable[..., Any]) -> None:
        original = getattr(owner, name)

        @functools.wraps(original)
        def call(*arguments: Any, **options: Any) -> Any:
            return wrapper(original, *arguments, **options)

        if isinstance(original, BuiltinFunctionType):
            bound = functools.partial(wrapper, original)
            setattr(owner, name, Builtin(original, bound, owner.__name__))
        else:
            # A method in C has no module, which pickle needs to find the replacement.
            if isinstance(owner, type):
                call.__module__ = owner.__module__
                call.__qualname__ = f"{owner.__qualname__}.{name}"
            set_attribute(owner, name, call)

    def decorate(wrapper: Callable[..., Any]) -> None:
        for name in names:
            if name.startswith("_") and not name.endswith("__"):
                require_same_parameters(getattr(owner, name), wrapper)
            if hasattr(owner, name):
                replace(name, wrapper)

    return decorate


def package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def caller(outside: Container[str] = ()) -> FrameType:
    """The innermost frame that is neither in this package nor in one of those."""
    frame = sys._getframe(1)
    while frame.f_back and ((package := package_of(frame)) == __package__ or package in outside):
        frame = frame.f_back
    return frame
