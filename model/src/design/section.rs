//! The `section!` macro, which declares settings together with their documentation.
//!
//! A section is a struct of settings, and a setting is an enum whose first variant is the safe
//! default. One declaration produces the types that roles use, the schema of the strict reader, and
//! the text of `holdover design --explain`.

macro_rules! section {
    (
        $(#[doc = $section_doc:literal])+
        $section:ident = $section_name:literal $(#[$section_attribute:meta])? $(also {
            $(
                $(#[doc = $also_doc:literal])+
                $also_field:ident = $also_name:literal: $also:ty,
            )+
        })? {
            $(
                $(#[doc = $setting_doc:literal])+
                $field:ident = $setting_name:literal $(#[$field_attribute:meta])?: $setting:ident $(#[$attribute:meta])? {
                    $(#[doc = $first_doc:literal])+
                    $first:ident = $first_name:literal,
                    $(
                        $(#[doc = $value_doc:literal])+
                        $value:ident = $value_name:literal,
                    )+
                }
            )+
        }
    ) => {
        $(#[doc = $section_doc])+
        #[derive(
            Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default,
            serde::Serialize, serde::Deserialize,
        )]
        #[serde(deny_unknown_fields, default)]
        $(#[$section_attribute])?
        pub struct $section {
            $(
                $(#[doc = $setting_doc])+
                #[serde(rename = $setting_name)]
                $(#[$field_attribute])?
                pub $field: $setting,
            )+
            $($(
                $(#[doc = $also_doc])+
                #[serde(rename = $also_name)]
                pub $also_field: $also,
            )+)?
        }

        impl $section {
            /// The schema of this section.
            pub const SECTION: $crate::design::vocabulary::Section =
                $crate::design::vocabulary::Section {
                    name: $section_name,
                    meaning: concat!($($section_doc, "\n"),+),
                    settings: &[$($setting::SETTING,)+ $($(<$also>::SETTING,)+)?],
                };

            /// Returns a view through which roles read these settings.
            pub fn asked(&self) -> $crate::design::asked::Asked<'_, Self> {
                $crate::design::asked::Asked::unnoted(self)
            }
        }

        $crate::design::value::names! { $section {
            $($setting_name => $field,)+
            $($($also_name => $also_field,)+)?
        } }

        impl $crate::design::asked::Asked<'_, $section> {
            /// The settings in which two sections differ.
            pub(super) fn differing(self, other: Self) -> $crate::design::setting::SettingSet {
                let mut differing = $crate::design::setting::SettingSet::default();
                $(if self.settings.$field != other.settings.$field {
                    differing = differing.with(self.id(const { $section::SECTION.place($setting_name) }));
                })+
                $($(if self.settings.$also_field != other.settings.$also_field {
                    differing = differing.with(self.id(const { $section::SECTION.place($also_name) }));
                })+)?
                differing
            }

            $(
                $(#[doc = $setting_doc])+
                pub fn $field(self) -> $setting {
                    self.note(const { $section::SECTION.place($setting_name) });
                    self.settings.$field
                }
            )+
            $($(
                $(#[doc = $also_doc])+
                pub fn $also_field(self) -> $also {
                    self.note(const { $section::SECTION.place($also_name) });
                    self.settings.$also_field
                }
            )+)?
        }

        $(
            $(#[doc = $setting_doc])+
            #[derive(
                Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default,
                serde::Serialize, serde::Deserialize,
            )]
            $(#[$attribute])?
            pub enum $setting {
                $(#[doc = $first_doc])+
                #[default]
                #[serde(rename = $first_name)]
                $first,
                $(
                    $(#[doc = $value_doc])+
                    #[serde(rename = $value_name)]
                    $value,
                )+
            }

            $crate::design::value::words! { $setting {
                $first_name => $first,
                $($value_name => $value,)+
            } }

            impl $setting {
                /// The schema of this setting.
                pub const SETTING: $crate::design::vocabulary::Setting =
                    $crate::design::vocabulary::Setting {
                        name: $setting_name,
                        meaning: concat!($($setting_doc, "\n"),+),
                        values: &[
                            $crate::design::vocabulary::Value {
                                name: $first_name,
                                meaning: concat!($($first_doc, "\n"),+),
                            },
                            $(
                                $crate::design::vocabulary::Value {
                                    name: $value_name,
                                    meaning: concat!($($value_doc, "\n"),+),
                                },
                            )+
                        ],
                        listable: &[],
                    };
            }
        )+
    };
}
pub(crate) use section;
